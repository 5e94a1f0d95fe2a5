// An editor for a database login, with the JSON members that the built-in rotation functions read
// (docs/use/databases.md).

import { h } from "../ui/dom.js";
import { field, input, select, typeInto } from "../ui/forms.js";
import { toPairs, withPairs } from "./members.js";

const ENGINES = { postgres: "PostgreSQL", mysql: "MySQL", mariadb: "MariaDB" };

/** Creates the editor. Other members of `text` are preserved. */
export function loginEditor(text, passwords) {
  const pairs = text ? toPairs(text) : [];
  if (!pairs) throw new Error("A login would replace the value that you have entered. Give that value a key, or delete it first.");
  const old = new Map(pairs.map((pair) => [pair.Key, pair.Value]));
  const engine = old.get("engine") || "postgres";
  const controls = {
    engine: select({ ...ENGINES, [engine]: ENGINES[engine] ?? engine }, { value: engine }),
    host: input({ required: true, value: old.get("host") }),
    port: input({ type: "number", min: 1, max: 65535, value: old.get("port") }),
    dbname: input({ value: old.get("dbname") }),
    username: input({ required: true, value: old.get("username") }),
    // Browsers ignore autocomplete="off" on password fields, and would fill in the access key saved for sign-in.
    password: input({ required: true, type: "password", autocomplete: "new-password", value: old.get("password") }),
  };
  const untouched = new Map(Object.values(controls).map((control) => [control, control.value]));
  const generate = passwords.button((password) => typeInto(controls.password, password), "password");
  const others = [...old.keys()].filter((key) => !Object.hasOwn(controls, key));
  const element = h(
    ".stack",
    h(".columns", field("Engine", controls.engine), field("Host", controls.host)),
    h(".columns", field("Port", controls.port, "Optional."), field("Database", controls.dbname, "Optional.")),
    h(".columns", field("User name", controls.username), h(".with-button", field("Password", controls.password), generate)),
    others.length > 0 && h("small", `The value also has ${others.join(", ")}. See them under Key/value.`),
  );

  function read(_doubts, isLeaving) {
    const isTouched = (control) => control.value !== untouched.get(control);
    if (isLeaving && !Object.values(controls).some(isTouched)) return text;
    const members = new Map(pairs.map((pair) => [pair.Key, pair]));
    for (const [Key, control] of Object.entries(controls)) {
      if (members.has(Key) && !isTouched(control)) continue;
      const Value = Key === "password" ? control.value : control.value.trim();
      if (!Value) members.delete(Key);
      else members.set(Key, Key === "port" ? { Key, Value: String(control.valueAsNumber), isJSON: true } : { Key, Value });
    }
    return withPairs(text, [...members.values()]);
  }

  return { element, read };
}
