/// The failure of a command, or of its request on a node, as one sentence with the cause and what to do.
package struct CommandFailure: Error, Equatable, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}

/// The reason that a value is invalid, phrased to complete a sentence that starts with the value.
package struct InvalidValue: Error {
    package let reason: String

    package init(_ reason: String) { self.reason = reason }
}

/// An unparsed setting value and its origin. Error messages name both.
package struct RawSetting: Equatable {
    package let text: String
    /// Where the value was set: `--listen`, `CONCLAVE_LISTEN`, or `listen in '/etc/conclave.yaml'`.
    package let origin: String

    package init(text: String, origin: String) {
        self.text = text
        self.origin = origin
    }

    /// Parses the value, adding its text and origin to any error.
    package func parse<Value>(_ parser: (String) throws(InvalidValue) -> Value) throws(CommandFailure) -> Value {
        do throws(InvalidValue) { return try parser(text) } catch {
            throw CommandFailure("'\(text)' (\(origin)) \(error.reason)")
        }
    }

    /// Prints a warning whose reason completes a sentence that starts with the value.
    package func warn(_ reason: String) {
        FileHandles.warn("'\(text.asOneLine)' (\(origin)) \(reason).")
    }

    /// The items of a comma-separated list, with surrounding whitespace removed.
    package var items: [RawSetting] {
        text.split(separator: ",").map { RawSetting(text: $0.trimmed, origin: origin) }.filter { !$0.text.isEmpty }
    }
}

extension StringProtocol {
    /// The string without leading and trailing whitespace.
    package var trimmed: String {
        var rest = self[...].drop(while: \.isWhitespace)
        while rest.last?.isWhitespace == true { rest.removeLast() }
        return String(rest)
    }
}
