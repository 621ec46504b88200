// Asks before pasted or dropped files are sent, since either can happen by accident.

import { useEffect, useMemo } from "preact/hooks";
import { formatSize, t } from "../../locales";
import { FormDialog, showDialog } from "../controls";
import type { Editor } from "../editor";

export function confirmFiles(editor: Editor, files: readonly File[]): void {
  showDialog(
    <FormDialog
      title={t("Send to {name}?", { name: editor.conversation.name.peek() })}
      action={t("Send")}
      onSubmit={() => editor.attach(files)}
    >
      {files.map((it) => (
        <Preview key={it} file={it} />
      ))}
    </FormDialog>,
  );
}

function Preview({ file }: { file: File }) {
  // A blob has the origin of this page, and SVG can contain scripts.
  const url = useMemo(() => (/^image\/[a-z]+$/.test(file.type) ? URL.createObjectURL(file) : undefined), [file]);
  useEffect(() => () => url && URL.revokeObjectURL(url), [url]);

  return (
    <div class="picture">
      {url && <img src={url} alt="" />}
      <p class="hint">
        {file.name} · {formatSize(file.size)}
      </p>
    </div>
  );
}
