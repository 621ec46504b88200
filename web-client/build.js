// Bundles the client as members serve it. Usage: node build.js FOLDER RELEASE
//
// The files go into a subfolder that is named after the release and their content, so browsers can keep them for ever.
// The file VERSION has that name.

import { createHash } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, extname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";

const [folder, release] = process.argv.slice(2);
if (!release) throw new Error("usage: node build.js FOLDER RELEASE");
process.chdir(import.meta.dirname);

const { outputFiles, metafile } = await build({
  absWorkingDir: import.meta.dirname,
  entryPoints: ["src/main.tsx"],
  outdir: "unwritten",
  write: false,
  metafile: true,
  bundle: true,
  splitting: true,
  minify: true,
  format: "esm",
  charset: "utf8",
  target: "es2023",
});

const files = new Map([
  ...outputFiles.map(({ path, contents }) => [basename(path), contents]),
  ...readdirSync("static").map((name) => [name, readFileSync(join("static", name))]),
]);
files.set("NOTICE.txt", [files.get("NOTICE.txt"), ...licences(Object.keys(metafile.inputs))].join("\n\n"));

const hash = createHash("sha256");
for (const [name, contents] of files) hash.update(name).update(contents);
const version = `${release}-${hash.digest("hex").slice(0, 8)}`;

mkdirSync(join(folder, version), { recursive: true });
for (const [name, contents] of files) {
  const path = join(folder, version, name);
  writeFileSync(path, contents);
  if ([".css", ".js"].includes(extname(name))) writeFileSync(`${path}.gz`, gzipSync(contents, { level: 9 }));
}
writeFileSync(join(folder, "VERSION"), `${version}\n`);

/** The name and the licence of each package that has a file in the bundle. The licences require that. */
function licences(inputs) {
  const packages = inputs.map((path) => /^.*node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(path)).filter(Boolean);

  return [...new Map(packages)].sort().map(([path, name]) => {
    const licence = readdirSync(path).find((file) => /^licen[cs]e/i.test(file));
    return `${name}\n\n${readFileSync(join(path, licence), "utf8")}`;
  });
}
