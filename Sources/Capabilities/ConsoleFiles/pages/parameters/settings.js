// The form fields for a parameter's settings other than name, value and tags.

import { keyChooser } from "../keys/keys.js";
import { field, input, select, textarea, withLineEnds } from "../ui/forms.js";
import { fold } from "../ui/layout.js";
import { policiesEditor } from "./policies.js";
import { SECURE } from "./store.js";

const DEFAULT_KEY = "alias/aws/ssm";
const TYPES = {
  String: "String: plain text",
  StringList: "StringList: items with commas between them",
  [SECURE]: "SecureString: hidden until somebody asks to decrypt it",
};
const TIERS = { Standard: "Standard: 4,096 characters", Advanced: "Advanced: 8,192 characters" };
const DATA_TYPES = `text boolean integer float binary hostname email ipv4-address ipv6-address url json jsonc aws:region aws:account:id aws:ec2:image
  aws:ssm:integration`.split(/\s+/);
const FRESH = { Type: "String", Tier: "Standard", DataType: "text" };

/** `read` returns only the PutParameter members that differ from `old`, since a write preserves the others. */
export function settingsEditor(old = FRESH) {
  const type = select(TYPES, { value: old.Type, onchange: () => (encryption.hidden = type.value !== SECURE) });
  const description = textarea({ rows: 2, maxlength: 1024, value: old.Description });
  const tier = select(TIERS, { value: old.Tier, disabled: old.Tier === "Advanced" });
  const dataType = select(Object.fromEntries(DATA_TYPES.map((name) => [name, name])), { value: old.DataType });
  const pattern = input({ maxlength: 1024, value: old.AllowedPattern });
  const oldKey = old.KeyId ?? DEFAULT_KEY;
  const [key, policies] = [keyChooser(oldKey === DEFAULT_KEY ? undefined : oldKey, DEFAULT_KEY), policiesEditor(old)];
  const encryption = fold("Encryption", key.element);
  encryption.hidden = old.Type !== SECURE;
  const controls = { Type: type, Description: description, Tier: tier, DataType: dataType, AllowedPattern: pattern };
  const changes = Object.entries(controls).map(([name, control]) => ({ name, control, before: control.value }));

  function read() {
    const changed = changes.filter(({ control, before }) => control.value !== before);
    const members = Object.fromEntries(changed.map(({ name, control }) => [name, withLineEnds(control.value, old[name])]));
    const [newKey, newPolicies] = [key.read() ?? DEFAULT_KEY, policies.read()];
    if (newPolicies?.length && tier.value !== "Advanced") throw new Error("Expiry and reminders need the Advanced tier. Choose it, or clear them.");
    if (newPolicies) members.Policies = JSON.stringify(newPolicies);
    if (type.value === SECURE && newKey !== oldKey) members.KeyId = newKey;
    return members;
  }

  const checks = [field("Data type", dataType), field("Allowed pattern", pattern, "A regular expression that the whole value must match.")];
  return {
    type,
    description: field("Description", description, "Everybody who may list parameters sees it."),
    folds: [
      encryption,
      fold("Checks of the value", checks),
      fold("Tier, expiry and reminders", field("Tier", tier, "An Advanced parameter cannot become Standard again."), policies.element),
    ],
    read,
  };
}
