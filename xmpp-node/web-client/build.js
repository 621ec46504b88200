// Bundles the client into a folder, with a compressed copy of each file. Usage: node build.js FOLDER

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";

const [folder] = process.argv.slice(2);
if (!folder) throw new Error("usage: node build.js FOLDER");

const { outputFiles } = await build({
  absWorkingDir: import.meta.dirname,
  entryPoints: ["src/main.tsx"],
  outdir: folder,
  write: false,
  bundle: true,
  splitting: true,
  minify: true,
  format: "esm",
  charset: "utf8",
  target: "es2023",
});

mkdirSync(folder, { recursive: true });
for (const { path, contents } of outputFiles) {
  writeFileSync(path, contents);
  writeFileSync(`${path}.gz`, gzipSync(contents, { level: 9 }));
}

// The licences of the libraries require their texts beside the bundle.
const read = (path) => readFileSync(new URL(path, import.meta.url), "utf8");
const LICENCES = {
  "@preact/signals": "LICENSE",
  "@preact/signals-core": "LICENSE",
  gemoji: "license",
  idb: "LICENSE",
  preact: "LICENSE",
  "strophe.js": "LICENSE.txt",
};
const notices = Object.entries(LICENCES).map(([name, file]) => `${name}\n\n${read(`node_modules/${name}/${file}`)}`);
writeFileSync(`${folder}/NOTICE.txt`, notices.join("\n\n"));
