// Data forms (XEP-0004).

import { NS } from "./ns";
import { child, children, childText, textOf, type Xml, xml } from "./xml";

export interface Form {
  readonly instructions: readonly string[];
  readonly fields: readonly Field[];
}

export interface Field {
  readonly name?: string;
  readonly type: string;
  readonly label?: string;
  readonly description?: string;
  readonly isRequired: boolean;
  readonly values: readonly string[];
  readonly options: readonly { readonly value: string; readonly label: string }[];
}

export type Values = Readonly<Record<string, string | boolean | readonly string[] | undefined>>;

export function formIn(parent: Xml | undefined): Form {
  const form = child(parent, "x", NS.form);
  return { instructions: children(form, "instructions").map(textOf), fields: fieldsOf(form) };
}

export function fieldsOf(parent: Xml | undefined): Field[] {
  return children(parent, "field").map((field) => ({
    name: field.attrs.var,
    type: field.attrs.type ?? "text-single",
    label: field.attrs.label,
    description: childText(field, "desc"),
    isRequired: !!child(field, "required"),
    values: children(field, "value").map(textOf),
    options: children(field, "option").map((option) => {
      const value = textOf(child(option, "value"));
      return { value, label: option.attrs.label ?? value };
    }),
  }));
}

export function fieldValue(fields: readonly Field[], name: string): string | undefined {
  return fields.find((it) => it.name === name)?.values[0] || undefined;
}

/** Leaves out the fields that are undefined. */
export function submitted(values: Values): Xml {
  const fields = Object.entries(values).map(([name, value]) => {
    const texts = [value].flat().map((it) => xml("value", {}, String(it)));
    return value !== undefined && xml("field", { var: name }, texts);
  });
  return xml("x", { xmlns: NS.form, type: "submit" }, fields);
}
