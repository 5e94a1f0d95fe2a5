// The built-in functions.

/** Maps the names that `conclave function create --kind` takes to titles. */
export const KINDS = new Map([
  ["postgresql-single-user", "PostgreSQL, one user"],
  ["postgresql-alternating-users", "PostgreSQL, alternating users"],
  ["postgresql-personal-user", "PostgreSQL, personal login"],
  ["mysql-single-user", "MySQL or MariaDB, one user"],
  ["mysql-alternating-users", "MySQL or MariaDB, alternating users"],
  ["mysql-personal-user", "MySQL or MariaDB, personal login"],
  ["valkey", "Valkey or Redis"],
  ["generated", "Random value"],
  ["url", "HTTPS endpoint"],
]);

export const kindInWords = ({ Handler, Runtime }) => [...KINDS].find(([name]) => Handler === `conclave.${name}`)?.[1] ?? `Program (${Runtime})`;
