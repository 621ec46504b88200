// What the server offers as commands (XEP-0050), such as inviting a new user.

import { useState } from "preact/hooks";
import { t } from "../../locales";
import type { Values } from "../../protocol/forms";
import { domainOf } from "../../protocol/jid";
import { NS } from "../../protocol/ns";
import { type Item, listItems, runCommand, type Stage } from "../../protocol/services";
import { Alert, Button, Dialog, Form } from "../controls";
import { useLoaded, useSession } from "../hooks";
import { FormFields, FormResult, valuesOf } from "./data-form";

export function CommandsDialog() {
  const { link } = useSession();
  const { value: list, problem } = useLoaded(() => link.ask(listItems(domainOf(link.account), NS.commands)), []);
  const [running, setRunning] = useState<{ command: Item; stage: Stage }>();

  async function run(command: Item, session?: string, values?: Values) {
    setRunning({ command, stage: await link.ask(runCommand(command, session, values)) });
  }

  if (!running) {
    return (
      <Dialog title={t("Server commands")}>
        <Alert text={problem} />
        {list?.items.length === 0 && <p class="loading">{t("Nothing found")}</p>}
        <div class="menu">
          {list?.items.map((it) => (
            <Button key={it.node} onClick={() => run(it)}>
              {it.name ?? it.node}
            </Button>
          ))}
        </div>
      </Dialog>
    );
  }

  const { command, stage } = running;
  return (
    <Dialog title={command.name ?? t("Server commands")}>
      {stage.notes.map((it) => (
        <p key={it}>{it}</p>
      ))}
      {stage.isDone ? (
        <FormResult form={stage.form} />
      ) : (
        <Form action={t("Continue")} onSubmit={(it) => run(command, stage.session, valuesOf(stage.form, it))}>
          <FormFields form={stage.form} />
        </Form>
      )}
    </Dialog>
  );
}
