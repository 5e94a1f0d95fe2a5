/// The tool for which a `.env` file is written. There is no standard, and tools interpret many lines differently.
package enum EnvironmentDialect: String, CaseIterable, Sendable {
    /// `source` in bash. Quotes, `$'…'` and backslashes may stand anywhere in a value. Expands `$NAME` and `${NAME}`.
    case shell
    /// Docker Compose: `.env` and `env_file`. Double quotes take escapes. Expands `$NAME` and `${NAME}`; `$$` is `$`.
    case compose
    /// `dotenv_values`. Double quotes take escapes. Expands only `${NAME}`, even in single quotes.
    case pythonDotenv = "python-dotenv"
    /// `node --env-file` and `util.parseEnv`. Backticks quote too, the only escape is `\n`, and nothing is expanded. An
    /// unquoted `#` always starts a comment.
    case node
    /// The output of `sops decrypt`. It has no quotes or references, and `\n` is a newline.
    case sops
    /// `docker run --env-file`, kubectl's `--from-env-file` and kustomize's `envs`. The value is the rest of the line.
    case raw
}
