internal import ArgumentParser

/// The options of `conclave run` that a ``ProjectFile`` may set. Nil means that an option is not given.
package struct RunOptions: Equatable, Sendable {
    package enum Nulls: String, CaseIterable, ExpressibleByArgument, Sendable { case text, omit }
    package enum ConnectionHandling: String, CaseIterable, ExpressibleByArgument, Sendable { case keep, drop }

    package var names: VariableName.Style?
    package var nulls: Nulls?
    package var override: Bool?
    package var connectionVariables: ConnectionHandling?

    package init(
        names: VariableName.Style? = nil, nulls: Nulls? = nil, override: Bool? = nil,
        connectionVariables: ConnectionHandling? = nil
    ) {
        self.names = names
        self.nulls = nulls
        self.override = override
        self.connectionVariables = connectionVariables
    }

    package func withDefaults(_ defaults: RunOptions) -> RunOptions {
        RunOptions(
            names: names ?? defaults.names, nulls: nulls ?? defaults.nulls, override: override ?? defaults.override,
            connectionVariables: connectionVariables ?? defaults.connectionVariables)
    }

    /// The given options as lines of a project file.
    package var yamlLines: [String] {
        [
            names.map { "names: \($0.rawValue)" }, nulls.map { "nulls: \($0.rawValue)" },
            override.map { "override: \($0)" }, connectionVariables.map { "connection-variables: \($0.rawValue)" },
        ].compactMap { $0 }
    }
}
