// The built-in functions, by the names that `conclave function create --kind` takes.

const ONE_USER = "The user changes its own password. The old password fails at once.";
const TWO_USERS = "Two users take turns, so the old password works until the next rotation. Needs an administrator.";
const PERSONAL = "A person's own user. An administrator creates it, sets its password and ends its sessions.";

/**
 * `engine` is the required value of the secret's `engine` member. `administrator` says whether the kind requires or
 * optionally uses a second login. With `isPersonal`, the function names the administrator and the user's role.
 */
export const KINDS = new Map([
  ["postgresql-single-user", { title: "PostgreSQL, one user", about: ONE_USER, engine: "postgres" }],
  ["postgresql-alternating-users", { title: "PostgreSQL, alternating users", about: TWO_USERS, engine: "postgres", administrator: "required" }],
  ["postgresql-personal-user", { title: "PostgreSQL, personal login", about: PERSONAL, isPersonal: true }],
  ["mysql-single-user", { title: "MySQL or MariaDB, one user", about: ONE_USER, engine: "mysql or mariadb" }],
  [
    "mysql-alternating-users",
    { title: "MySQL or MariaDB, alternating users", about: TWO_USERS, engine: "mysql or mariadb", administrator: "required" },
  ],
  ["mysql-personal-user", { title: "MySQL or MariaDB, personal login", about: PERSONAL, isPersonal: true }],
  [
    "valkey",
    { title: "Valkey or Redis", about: "The user keeps the new and the previous password.", engine: "valkey or redis", administrator: "optional" },
  ],
  ["generated", { title: "Random value", about: "A new random value, such as a signing key. No other system is told." }],
  ["url", { title: "HTTPS endpoint", about: "Your own service gets a signed request for each step." }],
]);

/** Returns a function's built-in kind, or undefined for a custom program. */
const kindOf = ({ Handler }) => [...KINDS].find(([name]) => Handler === `conclave.${name}`)?.[1];

export const kindInWords = (fn) => kindOf(fn)?.title ?? `Program (${fn.Runtime})`;
