/// The tool for which a `.env` file was written. There is no standard, and tools interpret many lines differently.
enum EnvironmentDialect: String, CaseIterable {
    /// `source` in bash.
    case shell
    /// Docker Compose: `.env` and `env_file`.
    case compose
    case pythonDotenv = "python-dotenv"
    /// `node --env-file` and `util.parseEnv`.
    case node
    /// The output of `sops decrypt`.
    case sops
}
