package import JSON

/// Reads the members of one JSON object into an operation's input, checking each against its shape.
///
/// Reading never stops: a member that is wrong or missing reads as its shape's placeholder and is noted in ``problems``, so that all
/// faults are found. No operation sees a placeholder, because ``Operation/parseInput(_:_:)`` refuses an input with problems.
package struct Members {
    private let object: JSONValue
    private let prefix: String
    package private(set) var problems = Problems()
    /// The members that were read since ``keepTaken()``.
    private(set) var taken: [JSONMember]?

    package init(_ object: JSONValue, prefix: String = "") {
        self.object = object
        self.prefix = prefix
    }

    mutating func keepTaken() {
        taken = []
        taken?.reserveCapacity(8)
    }

    /// Every member as it came, for an input that is decoded as a whole.
    package var all: [JSONMember] { if case .object(let members) = object { members } else { [] } }

    /// A member that must be there.
    package mutating func required<Kind: Shape>(_ name: String, _ shape: Kind) -> Kind.Value {
        if let value = optional(name, shape) { return value }
        if !isPresent(name) {
            problems.violation("Member must not be null", value: .null, at: MemberPath(prefix: prefix, name: name))
        }
        return shape.placeholder
    }

    /// A member that may be absent; JSON's `null` is absence (behaviour 1.1).
    package mutating func optional<Kind: Shape>(_ name: String, _ shape: Kind) -> Kind.Value? {
        guard let value = object[name] else { return nil }
        if case .null = value { return nil }
        taken?.append(JSONMember(name: name, value: value))
        return shape.read(value, at: MemberPath(prefix: prefix, name: name), &problems)
    }

    /// A Boolean that is false unless the caller says otherwise.
    package mutating func flag(_ name: String, default value: Bool = false) -> Bool {
        optional(name, BooleanShape()) ?? value
    }

    /// Takes the problems of a structure further down, or puts ours there, while it is read.
    package mutating func adopt(_ problems: Problems) { self.problems = problems }

    package func isPresent(_ name: String) -> Bool {
        switch object[name] {
        case nil, .null?: false
        case .bool?, .number?, .string?, .secret?, .array?, .object?: true
        }
    }
}

/// A group of members with a fixed set of names: the input of an operation, or a structure inside one.
package protocol InputStructure: Sendable {
    /// Names every member once, with its shape.
    init(reading members: inout Members)
}

extension InputStructure {
    /// What a structure reads as that is no JSON object.
    package static var placeholder: Self {
        var nothing = Members(.object([]))
        return Self(reading: &nothing)
    }
}
