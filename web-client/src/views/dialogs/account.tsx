// The user's own status, profile, password and logout.

import { t } from "../../locales";
import type { Availability, Profile } from "../../protocol/people";
import { base64 } from "../../session/encoding";
import { Problem } from "../../session/problems";
import { availabilityInWords } from "../avatar";
import { Button, Checkbox, closeDialog, Dialog, type Entries, Field, Form, FormDialog, showDialog, tell } from "../controls";
import { DevicesDialog } from "../devices";
import { useSession } from "../hooks";
import { Links } from "../login";
import { applyTheme, type Theme, theme } from "../theme";
import { CommandsDialog } from "./commands";

/** The side of a profile's picture, in pixels. */
const PICTURE = 192;

export function AccountDialog() {
  const session = useSession();
  const { status, link, account, hasOmemo } = session;
  const themes: Record<Theme, string> = { system: t("Like the system"), light: t("Light"), dark: t("Dark") };

  function saveStatus(entries: Entries) {
    session.changeStatus({ availability: entries.raw("availability") as Availability, text: entries.text("text") });
    closeDialog();
  }

  return (
    <Dialog title={t("Your account")}>
      <p class="hint">{link.account}</p>
      <Form action={t("Set the status")} onSubmit={saveStatus}>
        <Field label={t("Availability")}>
          <select name="availability">
            {(["online", "away", "busy"] as const).map((it) => (
              <option key={it} value={it} selected={it === status.availability}>
                {availabilityInWords(it)}
              </option>
            ))}
          </select>
        </Field>
        <Field label={t("Status message")}>
          <input name="text" defaultValue={status.text} maxLength={200} autocomplete="off" />
        </Field>
      </Form>

      <Field label={t("Theme")}>
        <select onChange={({ currentTarget }) => applyTheme(currentTarget.value as Theme)}>
          {Object.entries(themes).map(([value, name]) => (
            <option key={value} value={value} selected={value === theme()}>
              {name}
            </option>
          ))}
        </select>
      </Field>

      <div class="menu">
        <Button icon="person" onClick={() => showDialog(<ProfileDialog />)}>
          {t("Edit your profile")}
        </Button>
        {account.hasOwnPassword && (
          <Button icon="lock" onClick={() => showDialog(<PasswordDialog />)}>
            {t("Change your password")}
          </Button>
        )}
        {hasOmemo && (
          <Button icon="key" onClick={() => showDialog(<DevicesDialog />)}>
            {t("Encryption keys")}
          </Button>
        )}
        <Button icon="settings" onClick={() => showDialog(<CommandsDialog />)}>
          {t("Server commands")}
        </Button>
        <Button icon="leave" kind="danger" onClick={() => showDialog(<LogoutDialog />)}>
          {t("Log out")}
        </Button>
      </div>
      <Links />
    </Dialog>
  );
}

function ProfileDialog() {
  const { people, link } = useSession();
  const profile = people.profileOf(link.account);

  // Saving an empty form would erase the stored profile.
  if (!profile)
    return (
      <Dialog key="loading" title={t("Edit your profile")}>
        {t("Loading…")}
      </Dialog>
    );

  async function save(entries: Entries) {
    const file = entries.data.get("picture");
    const kept = entries.has("remove") ? undefined : profile?.picture;
    const picture = file instanceof File && file.size > 0 ? await pictureOf(file) : kept;
    await people.saveProfile({ name: entries.text("name"), role: entries.text("role"), email: entries.text("email"), picture });
  }

  return (
    <FormDialog title={t("Edit your profile")} action={t("Save")} onSubmit={save}>
      <Field label={t("Name")}>
        <input name="name" defaultValue={profile.name} autocomplete="name" />
      </Field>
      <Field label={t("Job title")}>
        <input name="role" defaultValue={profile.role} autocomplete="organization-title" />
      </Field>
      <Field label={t("Email address")}>
        <input name="email" type="email" defaultValue={profile.email} autocomplete="email" />
      </Field>
      <Field label={t("Picture")}>
        <input name="picture" type="file" accept="image/*" />
      </Field>
      {profile.picture && <Checkbox name="remove" label={t("Remove the picture")} />}
    </FormDialog>
  );
}

/** The middle of an image, small enough for a stanza. */
async function pictureOf(file: File): Promise<Profile["picture"]> {
  const image = await createImageBitmap(file).catch(() => Promise.reject(new Problem(t("This file cannot be opened."))));
  const side = Math.min(image.width, image.height);
  const canvas = new OffscreenCanvas(PICTURE, PICTURE);
  canvas.getContext("2d")?.drawImage(image, (image.width - side) / 2, (image.height - side) / 2, side, side, 0, 0, PICTURE, PICTURE);

  const blob = await canvas.convertToBlob({ type: "image/jpeg", quality: 0.85 });
  return { type: blob.type, base64: base64(await blob.arrayBuffer()) };
}

function PasswordDialog() {
  const { account } = useSession();
  async function save(entries: Entries) {
    if (entries.raw("password") !== entries.raw("again")) throw new Problem(t("The two passwords differ."));

    await account.changePassword(entries.raw("password"));
    tell(t("Your new password is set."));
  }

  return (
    <FormDialog title={t("Change your password")} action={t("Save")} onSubmit={save}>
      <Field label={t("New password")}>
        <input name="password" type="password" autocomplete="new-password" required />
      </Field>
      <Field label={t("Repeat it")}>
        <input name="again" type="password" autocomplete="new-password" required />
      </Field>
    </FormDialog>
  );
}

export function LogoutDialog() {
  const { account, outbox } = useSession();
  const hint = t("Otherwise, encrypted messages and chats without an archive cannot be read here again.");

  return (
    <FormDialog title={t("Log out")} action={t("Log out")} isDangerous onSubmit={(it) => account.logOut(it.has("keep"))}>
      <p>{t("This ends your login in all tabs of this browser.")}</p>
      {outbox.entries.value.length > 0 && <p class="alert">{t("Some of your messages are not sent yet. Logging out discards them.")}</p>}
      {account.login.stays && <Checkbox name="keep" label={t("Keep my messages in this browser")} hint={hint} />}
    </FormDialog>
  );
}
