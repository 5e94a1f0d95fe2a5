internal import ArgumentParser

/// A stored setting that a repeated command keeps. The raw value is the name of its option, without the dashes.
package protocol ResettableTerm: RawRepresentable<String>, CaseIterable, Hashable, Sendable {}

/// `--reset`, for a command that keeps the stored terms whose options are left out.
package struct ResetOption<Term: ResettableTerm>: ParsableArguments, Sendable {
    private static var choices: String { Term.allCases.map(\.rawValue).joined(separator: ", ") }

    @Option(
        name: .customLong("reset"),
        help: ArgumentHelp(
            "Return an option to its default: \(choices), or 'all' that you leave out. Repeatable.",
            valueName: "option"),
        completion: .list(Term.allCases.map(\.rawValue) + [Resets<Term>.all]))
    private var names: [String] = []

    package init() {}

    /// What a request carries, if the node merges the terms.
    package var terms: Resets<Term> { Resets(names: names) }
    package var isEmpty: Bool { names.isEmpty }
    package var resetsAll: Bool { terms.includesAll }

    package func contains(_ term: Term) -> Bool { terms.contains(term) }

    /// Returns the term after the command, or nil for its default.
    package func value<Value>(_ term: Term, given: Value?, stored: Value?) -> Value? {
        terms.value(term, given: given, stored: stored)
    }

    package func validate() throws {
        guard let unknown = names.first(where: { $0 != Resets<Term>.all && Term(rawValue: $0) == nil }) else { return }
        throw ValidationError("--reset does not know '\(unknown.asOneLine)'. Give 'all', or one of: \(Self.choices).")
    }

    /// Refuses a term that is both given and reset by name.
    package func validate(given: [Term: Bool]) throws {
        guard let both = Term.allCases.first(where: { given[$0] == true && terms.hasName(of: $0) }) else { return }
        throw ValidationError("Give either --\(both.rawValue) or --reset \(both.rawValue).")
    }
}

/// The terms that a command returns to their defaults.
package struct Resets<Term: ResettableTerm>: Codable, Sendable {
    fileprivate static var all: String { "all" }

    fileprivate let names: [String]

    package var includesAll: Bool { names.contains(Self.all) }

    package func contains(_ term: Term) -> Bool { includesAll || hasName(of: term) }
    package func hasName(of term: Term) -> Bool { names.contains(term.rawValue) }

    /// Returns the term after the command, or nil for its default.
    package func value<Value>(_ term: Term, given: Value?, stored: Value?) -> Value? {
        given ?? (contains(term) ? nil : stored)
    }
}

extension Array {
    /// The values of a repeatable option; nil if it is left out.
    package var ifGiven: Self? { isEmpty ? nil : self }
}
