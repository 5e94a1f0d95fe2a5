internal import ArgumentParser

/// Rules for the names of a program's environment variables, which `run` applies and `import env` predicts.
package enum VariableName {
    /// The values of `--names`.
    package enum Style: String, CaseIterable, ExpressibleByArgument, Sendable {
        case upper, keep

        /// Nil for an empty name.
        package func variable(for name: String) -> String? {
            self == .keep ? preserved(from: name) : derived(from: name)
        }
    }

    /// Variables that make a loader, a shell or a runtime load other code, or that redirect traffic and trust. `*`
    /// matches any suffix.
    ///
    /// docs/reference/protected-variables.md has the same list.
    static let protectedPatterns = """
        LD_* GLIBC_TUNABLES GCONV_PATH LOCPATH NLSPATH MALLOC_* HOSTALIASES LOCALDOMAIN RES_OPTIONS TZDIR TERMINFO*
        PATH HOME SHELL TMPDIR XDG_* IFS ENV BASH* SHELLOPTS CDPATH GLOBIGNORE PROMPT_COMMAND PS0 PS1 PS2 PS4 ZDOTDIR FPATH
        EDITOR VISUAL PAGER MANPAGER BROWSER LESSOPEN LESSCLOSE SSH_ASKPASS SUDO_ASKPASS SSH_AUTH_SOCK KUBECONFIG DOCKER_HOST
        GIT_ASKPASS GIT_CONFIG* GIT_DIR GIT_EDITOR GIT_EXEC_PATH GIT_EXTERNAL_DIFF GIT_PAGER GIT_PROXY_COMMAND GIT_SSH GIT_SSH_COMMAND
        GIT_SSL_* GIT_TEMPLATE_DIR
        NODE_OPTIONS NODE_PATH NPM_CONFIG_* BUN_OPTIONS PYTHON* PERL* RUBYLIB RUBYOPT GEM_HOME GEM_PATH BUNDLE_GEMFILE PHPRC PHP_INI_SCAN_DIR
        LUA_* CLASSPATH JAVA_HOME JAVA_OPTS JAVA_OPTIONS JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS _JAVA_OPTIONS DOTNET_* CORECLR_* GODEBUG GOFLAGS
        ERL_AFLAGS ERL_FLAGS ERL_LIBS ERL_ZFLAGS ELIXIR_ERL_OPTIONS SWIFT_BACKTRACE
        HTTP_PROXY HTTPS_PROXY ALL_PROXY NO_PROXY OPENSSL_* SSL_CERT_DIR SSL_CERT_FILE SSLKEYLOGFILE CURL_CA_BUNDLE CURL_HOME
        REQUESTS_CA_BUNDLE NODE_EXTRA_CA_CERTS NODE_TLS_REJECT_UNAUTHORIZED KRB5_CONFIG
        AWS_CA_BUNDLE AWS_CONFIG_FILE AWS_CONTAINER_* AWS_EC2_METADATA_* AWS_ENDPOINT_URL* AWS_PAGER AWS_SHARED_CREDENTIALS_FILE
        AWS_WEB_IDENTITY_TOKEN_FILE CONCLAVE_*
        """.split(whereSeparator: \.isWhitespace)

    /// Settings that match a protected pattern, but are known to load no code. `ENV` is not one: an interactive `sh`
    /// runs the file that it names.
    private static let harmlessNames: Set = [
        "PYTHONDONTWRITEBYTECODE", "PYTHONFAULTHANDLER", "PYTHONHASHSEED", "PYTHONUNBUFFERED", "PYTHONUTF8",
        "PYTHON_ENV",
        "DOTNET_CLI_TELEMETRY_OPTOUT", "DOTNET_ENVIRONMENT", "DOTNET_NOLOGO", "DOTNET_RUNNING_IN_CONTAINER",
        "DOTNET_SYSTEM_GLOBALIZATION_INVARIANT", "MALLOC_ARENA_MAX",
    ]

    /// Ignores case and punctuation, since programs also read spellings like `https_proxy` and
    /// `npm_config_script-shell`.
    package static func isProtected(_ name: String) -> Bool {
        guard let name = derived(from: name), !harmlessNames.contains(name) else { return false }
        return protectedPatterns.contains { $0.hasSuffix("*") ? name.hasPrefix($0.dropLast()) : name == $0 }
    }

    /// Whether this is a valid shell variable name.
    package static func isValid(_ name: String) -> Bool {
        guard let first = name.unicodeScalars.first else { return false }
        return !isDigit(first) && name.unicodeScalars.allSatisfy(isNameCharacter)
    }

    /// Derives the variable name for a member, or for a secret in a folder: `db-url` becomes `DB_URL`, `2fa` becomes
    /// `_2FA`. Nil for an empty name.
    package static func derived(from name: String) -> String? {
        guard let first = name.unicodeScalars.first else { return nil }
        return (isDigit(first) ? "_" : "")
            + name.unicodeScalars.map { isNameCharacter($0) ? $0.properties.uppercaseMapping : "_" }.joined()
    }

    /// Like ``derived(from:)``, but keeps letter case, dots, hyphens and a leading digit: `mail/api-key` becomes
    /// `mail_api-key`.
    package static func preserved(from name: String) -> String? {
        guard !name.isEmpty else { return nil }
        return name.unicodeScalars.map { isNameCharacter($0) || $0 == "." || $0 == "-" ? String($0) : "_" }.joined()
    }

    private static func isDigit(_ scalar: Unicode.Scalar) -> Bool { ("0"..."9").contains(scalar) }
    private static func isNameCharacter(_ scalar: Unicode.Scalar) -> Bool {
        scalar == "_" || isDigit(scalar) || scalar.isASCII && scalar.properties.isAlphabetic
    }
}
