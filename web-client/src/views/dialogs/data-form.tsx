// The fields of a form that the server has defined. Their labels are the server's too.

import type { Field as DataField, Form, Values } from "../../protocol/forms";
import { isTrue } from "../../protocol/xml";
import { Checkbox, type Entries, Field } from "../controls";
import { StyledText } from "../text";

export function FormFields({ form }: { form: Form }) {
  return (
    <>
      {form.instructions.map((it) => (
        <p key={it}>{it}</p>
      ))}
      {form.fields.map((it) => (
        <FormField key={it.name ?? it} field={it} />
      ))}
    </>
  );
}

/** A form that only tells a result. */
export function FormResult({ form }: { form: Form }) {
  const shown = form.fields.filter((it) => it.type !== "hidden");
  return shown.map((it) => (
    <div key={it}>
      <p class="hint">{it.label ?? it.name}</p>
      <StyledText text={it.values.join("\n")} />
    </div>
  ));
}

export function valuesOf(form: Form, entries: Entries): Values {
  const entered = ({ name = "", type, values }: DataField) => {
    if (type === "hidden") return values;
    if (type === "boolean") return entries.has(name);
    if (type === "list-multi") return entries.data.getAll(name).map(String);
    return type.endsWith("-multi") ? entries.raw(name).split(/\r?\n/).filter(Boolean) : entries.raw(name);
  };
  return Object.fromEntries(form.fields.filter((it) => it.name && it.type !== "fixed").map((it) => [it.name, entered(it)]));
}

/** Writing back what the form has loaded would undo what others have changed since. */
export function changesOf(form: Form, entries: Entries): Values {
  const entered = valuesOf(form, entries);
  const isChanged = ({ name = "", type, values }: DataField) =>
    type === "boolean" ? entered[name] !== isTrue(values[0]) : [entered[name]].flat().join("\n") !== values.filter(Boolean).join("\n");
  return Object.fromEntries(form.fields.filter(isChanged).map(({ name = "" }) => [name, entered[name]]));
}

function FormField({ field }: { field: DataField }) {
  const { name = "", type, label = name, description, values, options, isRequired } = field;
  if (type === "hidden") return null;
  if (type === "fixed") return <p class="hint">{values.join(" ")}</p>;
  if (type === "boolean") return <Checkbox name={name} label={label} hint={description} isOn={isTrue(values[0])} />;

  // A value that is not among the options must survive too.
  const choices = [
    ...options,
    ...values.filter((value) => !options.some((it) => it.value === value)).map((value) => ({ value, label: value })),
  ];
  return (
    <Field label={label} hint={description}>
      {type.startsWith("list-") ? (
        <select name={name} multiple={type === "list-multi"} required={isRequired}>
          {choices.map((it) => (
            <option key={it.value} value={it.value} selected={values.includes(it.value)}>
              {it.label}
            </option>
          ))}
        </select>
      ) : type.endsWith("-multi") ? (
        <textarea name={name} defaultValue={values.join("\n")} required={isRequired} />
      ) : type === "text-private" ? (
        <input name={name} type="password" defaultValue={values[0]} autocomplete="new-password" required={isRequired} />
      ) : (
        <input name={name} defaultValue={values[0]} autocomplete="off" required={isRequired} />
      )}
    </Field>
  );
}
