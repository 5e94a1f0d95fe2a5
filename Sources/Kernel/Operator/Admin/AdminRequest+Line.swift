package import FoundationEssentials

extension AdminRequest {
    /// Encodes the request as a line, without the newline.
    func line() throws -> Data { try JSONEncoder().encode(RequestLine(request: self)) }

    /// - Returns: Nil if the line is a different type of request.
    package init?(line: Data) {
        guard let parsed = try? JSONDecoder().decode(RequestLine<Self>.self, from: line) else { return nil }
        self = parsed.request
    }
}

extension [any AdminRequest.Type] {
    /// Returns the request that a line holds; nil if it is of none of these types. The line's path selects the type, so
    /// that a long line is not parsed once for each.
    package func parse(_ line: Data) -> (any AdminRequest)? {
        guard let path = try? JSONDecoder().decode(LinePath.self, from: line).names else { return nil }
        return first { path.starts(with: $0.path) }?.init(line: line)
    }
}

private struct MemberName: CodingKey {
    let stringValue: String
    var intValue: Int? { nil }

    init(stringValue: String) { self.stringValue = stringValue }
    init?(intValue: Int) { nil }
}

/// A request inside the objects of its ``AdminRequest/path``.
private struct RequestLine<Request: AdminRequest>: Codable {
    let request: Request

    init(request: Request) { self.request = request }

    init(from decoder: any Decoder) throws {
        let names = Request.path.map(MemberName.init(stringValue:))
        var object = try decoder.container(keyedBy: MemberName.self)
        for name in names.dropLast() { object = try object.nestedContainer(keyedBy: MemberName.self, forKey: name) }
        request = try object.decode(Request.self, forKey: names[names.count - 1])
    }

    func encode(to encoder: any Encoder) throws {
        let names = Request.path.map(MemberName.init(stringValue:))
        var object = encoder.container(keyedBy: MemberName.self)
        for name in names.dropLast() { object = object.nestedContainer(keyedBy: MemberName.self, forKey: name) }
        try object.encode(request, forKey: names[names.count - 1])
    }
}

/// The names of a line's outermost objects, as far as each has a single member.
private struct LinePath: Decodable {
    /// The length of the longest ``AdminRequest/path``.
    private static let countMax = 3

    private(set) var names: [String] = []

    init(from decoder: any Decoder) throws {
        var next: KeyedDecodingContainer<MemberName>? = try decoder.container(keyedBy: MemberName.self)
        while names.count < Self.countMax, let object = next, object.allKeys.count == 1 {
            names.append(object.allKeys[0].stringValue)
            next = try? object.nestedContainer(keyedBy: MemberName.self, forKey: object.allKeys[0])
        }
    }
}
