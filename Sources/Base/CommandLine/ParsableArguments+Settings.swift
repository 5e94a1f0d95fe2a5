package import ArgumentParser

/// Treats a group of flags as settings, so that declaring a flag also declares its variable and its key in the file. A
/// setting has the name that ArgumentParser derives from the property: `dataDir` is `data-dir`.
extension ParsableArguments {
    /// The names of all flags, including those of nested groups, in the order of declaration.
    package static var settingNames: [String] {
        Self().properties.flatMap { name, wrapper in (wrapper as? any FlagGroup)?.names ?? [name] }
    }

    /// The parsed flags by name, for a ``SettingsSource``. The items of a list are joined with commas.
    package var settingValues: [String: String] {
        var values: [String: String] = [:]
        for (name, wrapper) in properties {
            switch wrapper {
            case let flag as Option<String?>: values[name] = flag.wrappedValue
            case let list as Option<[String]>:
                if !list.wrappedValue.isEmpty { values[name] = list.wrappedValue.joined(separator: ",") }
            case let group as any FlagGroup: values.merge(group.values) { first, _ in first }
            default: preconditionFailure("the flag of the setting \(name) must be a String? or a [String]")
            }
        }
        return values
    }

    private var properties: [(name: String, wrapper: Any)] {
        Mirror(reflecting: self).children.map { property in
            // A wrapped property's label begins with an underscore.
            let label = property.label?.dropFirst() ?? ""
            return (label.map { $0.isUppercase ? "-" + $0.lowercased() : String($0) }.joined(), property.value)
        }
    }
}

private protocol FlagGroup {
    var names: [String] { get }
    var values: [String: String] { get }
}

extension OptionGroup: FlagGroup {
    fileprivate var names: [String] { Value.settingNames }
    fileprivate var values: [String: String] { wrappedValue.settingValues }
}
