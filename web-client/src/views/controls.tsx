// Dialogs, forms and notices.

import { signal } from "@preact/signals";
import type { ComponentChildren, VNode } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { t } from "../locales";
import { explain } from "../session/problems";
import { Icon, IconButton, type IconName } from "./icon";

const TOAST_TIME = 8000;

const dialog = signal<{ key: number; view: VNode } | undefined>(undefined);
const toast = signal<{ text: string } | undefined>(undefined);
let opened = 0;

export function showDialog(view: VNode): void {
  dialog.value = { key: opened++, view };
}

export function closeDialog(): void {
  dialog.value = undefined;
}

export function tell(text: string): void {
  const shown = { text };
  toast.value = shown;
  setTimeout(() => {
    if (toast.peek() === shown) toast.value = undefined;
  }, TOAST_TIME);
}

/** Runs what the user has asked for, and says why if it fails. */
export async function attempt(step: () => unknown): Promise<void> {
  try {
    await step();
  } catch (error) {
    tell(explain(error));
  }
}

export function copy(text: string): Promise<void> {
  return attempt(() => navigator.clipboard.writeText(text).then(() => tell(t("Copied"))));
}

export function Overlays() {
  // An open dialog covers the page, so it shows the notice itself.
  return dialog.value ? <div key={dialog.value.key}>{dialog.value.view}</div> : <Toast />;
}

function Toast() {
  return (
    <div class="toasts" role="status">
      {toast.value && <p>{toast.value.text}</p>}
    </div>
  );
}

export function Dialog({ title, children }: { title: string; children: ComponentChildren }) {
  const element = useRef<HTMLDialogElement>(null);
  const id = useId();

  useLayoutEffect(() => {
    const shown = element.current;
    shown?.showModal();
    shown?.querySelector<HTMLElement>("input:not([type=file]), textarea, select, [type=submit]")?.focus();
    // Closing returns the focus to where it was.
    return () => shown?.close();
  }, []);

  const onCancel = (event: Event) => event.target === element.current && closeDialog();
  return (
    <dialog ref={element} aria-labelledby={id} onCancel={onCancel} closedby="any">
      <div class="dialog-title">
        <h2 id={id}>{title}</h2>
        <IconButton icon="close" label={t("Close")} onClick={closeDialog} />
      </div>
      <div class="dialog-body">{children}</div>
      <Toast />
    </dialog>
  );
}

/** The entries of a form by their names. */
export class Entries {
  constructor(readonly data: FormData) {}

  raw(name: string): string {
    return String(this.data.get(name) ?? "");
  }

  /** Undefined if the field is blank. */
  text(name: string): string | undefined {
    return this.raw(name).trim() || undefined;
  }

  has(name: string): boolean {
    return this.data.has(name);
  }
}

interface FormProps {
  action: string;
  onSubmit: (entries: Entries) => unknown;
  isDangerous?: boolean;
  onCancel?: () => void;
  children?: ComponentChildren;
}

/** Shows why its step has failed, and keeps the entries for another attempt. */
export function Form({ action, onSubmit, isDangerous, onCancel, children }: FormProps) {
  const [isBusy, setBusy] = useState(false);
  const [problem, setProblem] = useState<string>();

  async function submit(form: HTMLFormElement) {
    if (isBusy) return;

    setBusy(true);
    setProblem(undefined);
    try {
      await onSubmit(new Entries(new FormData(form)));
    } catch (error) {
      setProblem(explain(error));
    }
    setBusy(false);
  }

  return (
    <form
      class="form"
      aria-busy={isBusy}
      onSubmit={(event) => {
        event.preventDefault();
        void submit(event.currentTarget);
      }}
    >
      {children}
      <Alert text={problem} />
      <div class="buttons">
        {onCancel && <Button onClick={onCancel}>{t("Cancel")}</Button>}
        <button type="submit" class={isDangerous ? "button danger" : "button primary"}>
          {action}
        </button>
      </div>
    </form>
  );
}

/** A dialog that is one form, and closes when its step has succeeded. */
export function FormDialog({ title, onSubmit, ...form }: FormProps & { title: string }) {
  const submit = async (entries: Entries) => {
    await onSubmit(entries);
    closeDialog();
  };
  return (
    <Dialog title={title}>
      <Form {...form} onSubmit={submit} onCancel={closeDialog} />
    </Dialog>
  );
}

export function Field({ label, hint, children }: { label: string; hint?: string; children: ComponentChildren }) {
  return (
    <div class="field">
      {/* biome-ignore lint/a11y/noLabelWithoutControl: the children are the control */}
      <label>
        <span>{label}</span>
        {children}
      </label>
      {hint && <p class="hint">{hint}</p>}
    </div>
  );
}

export function Checkbox({ label, name, hint, isOn }: { label: string; name: string; hint?: string; isOn?: boolean }) {
  return (
    <div class="field">
      <label class="choice">
        <input type="checkbox" name={name} defaultChecked={isOn} />
        {label}
      </label>
      {hint && <p class="hint">{hint}</p>}
    </div>
  );
}

export function Button(props: { onClick: () => unknown; kind?: "primary" | "danger"; icon?: IconName; children: ComponentChildren }) {
  return (
    <button type="button" class={`button ${props.kind ?? ""}`} onClick={() => attempt(props.onClick)}>
      {props.icon && <Icon name={props.icon} />}
      {props.children}
    </button>
  );
}

export function Alert({ text }: { text?: string }) {
  return text ? (
    <p class="alert" role="alert">
      {text}
    </p>
  ) : null;
}
