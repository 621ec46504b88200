// XML as plain data. Lookups see only direct children, so nobody can smuggle an element in by nesting it.

export interface Xml {
  readonly name: string;
  /** Each element that was read has its namespace in `xmlns`. */
  readonly attrs: Readonly<Record<string, string | undefined>>;
  readonly children: readonly (Xml | string)[];
}

export type Child = Xml | string | false | undefined | readonly Child[];

const ESCAPES: Record<string, string> = { "&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&quot;", "'": "&apos;" };

export function xml(name: string, attrs: Xml["attrs"] = {}, ...children: Child[]): Xml {
  return { name, attrs, children: flattened(children) };
}

function flattened(child: Child): (Xml | string)[] {
  if (!child) return [];
  return typeof child === "string" || "name" in child ? [child] : child.flatMap(flattened);
}

export function elements(parent: Xml | undefined): Xml[] {
  return parent?.children.filter((it) => typeof it !== "string") ?? [];
}

/** The namespace is that of the parent by default. */
export function children(parent: Xml | undefined, name: string, namespace = parent?.attrs.xmlns): Xml[] {
  return elements(parent).filter((it) => it.name === name && it.attrs.xmlns === namespace);
}

export function child(parent: Xml | undefined, name: string, namespace?: string): Xml | undefined {
  return children(parent, name, namespace)[0];
}

export function textOf(element: Xml | undefined): string {
  return element?.children.filter((it) => typeof it === "string").join("") ?? "";
}

/** The text of a child, unless it is empty. */
export function childText(parent: Xml | undefined, name: string, namespace?: string): string | undefined {
  return textOf(child(parent, name, namespace)) || undefined;
}

export function isTrue(value: string | undefined): boolean {
  return value === "true" || value === "1";
}

export function serialize({ name, attrs, children }: Xml): string {
  const escaped = (text: string) => text.replace(/[&<>"']/g, (it) => ESCAPES[it] ?? it);
  const attributes = Object.entries(attrs).map(([key, value]) => (value === undefined ? "" : ` ${key}="${escaped(value)}"`));
  const content = children.map((it) => (typeof it === "string" ? escaped(it) : serialize(it))).join("");
  return `<${name}${attributes.join("")}${content ? `>${content}</${name}>` : "/>"}`;
}

export function fromDom(element: Element): Xml {
  const plain = [...element.attributes].filter((it) => !it.prefix).map((it) => [it.name, it.value]);
  const nodes = [...element.childNodes].flatMap((node): (Xml | string)[] => {
    if (node.nodeType === node.ELEMENT_NODE) return [fromDom(node as Element)];
    return node.nodeType === node.TEXT_NODE || node.nodeType === node.CDATA_SECTION_NODE ? [node.nodeValue ?? ""] : [];
  });
  return { name: element.localName, attrs: { ...Object.fromEntries(plain), xmlns: element.namespaceURI ?? "" }, children: nodes };
}

export function parse(text: string): Xml {
  return fromDom(new DOMParser().parseFromString(text, "text/xml").documentElement);
}

/** A text without the colour codes of terminals, and without the characters that XML forbids. */
export function cleaned(text: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what it removes
  return text.replace(/\x1b\[[\d;]*[A-Za-z]|[^\t\n\r\x20-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu, "");
}
