internal import CPCRE2
internal import Crypto
internal import Glibc
internal import JSON

/// The format that a value must have when it is written. Every value is read back as text. The raw values are stored,
/// so they must not change.
enum DataType: UInt8, CaseIterable, Sendable {
    case text = 1
    case image, integration, region, accountID, boolean, integer, float, binary, hostname, email, ipv4Address,
        ipv6Address, url, json, jsonc

    var name: String {
        switch self {
        case .text: "text"
        case .image: "aws:ec2:image"
        case .integration: "aws:ssm:integration"
        case .region: "aws:region"
        case .accountID: "aws:account:id"
        case .boolean: "boolean"
        case .integer: "integer"
        case .float: "float"
        case .binary: "binary"
        case .hostname: "hostname"
        case .email: "email"
        case .ipv4Address: "ipv4-address"
        case .ipv6Address: "ipv6-address"
        case .url: "url"
        case .json: "json"
        case .jsonc: "jsonc"
        }
    }

    /// - Parameter isList: True for a StringList, each of whose items must be valid.
    func accepts(_ value: SecretBytes, isList: Bool) -> Bool {
        value.withUnsafeBytes { bytes in
            guard isList else { return accepts(bytes) }
            return bytes.split(separator: UInt8(ascii: ","), omittingEmptySubsequences: false).allSatisfy {
                accepts(.init(rebasing: $0))
            }
        }
    }

    private func accepts(_ text: UnsafeRawBufferPointer) -> Bool {
        func matches(_ pattern: String) -> Bool { JavaPattern(pattern)?.match(on: text) == .matches }
        // RFC 1123, section 2.1.
        let hostnamePattern = #"(?=.{1,253}\z)(?:(?!-)[A-Za-z0-9-]{1,63}(?<!-)(?:\.|\z))+"#
        return switch self {
        case .text, .integration: true
        case .image: matches("ami-[0-9a-f]{8}(?:[0-9a-f]{9})?")
        case .region: matches("[a-z]{2,}(?:-[a-z]+)+-[0-9]+")
        case .accountID: matches("[0-9]{12}")
        case .boolean: matches("(?i)true|false")
        case .integer: matches("[+-]?[0-9]+")
        case .float: matches(#"[+-]?(?:[0-9]++\.?[0-9]*+|\.[0-9]++)(?:[eE][+-]?[0-9]+)?"#)
        case .binary: text.count.isMultiple(of: 4) && matches("[A-Za-z0-9+/]++={0,2}")
        case .hostname: matches(hostnamePattern)
        case .email: matches(#"[\w.!#$%&'*+/=?^`{|}~-]{1,64}@"# + hostnamePattern)
        case .ipv4Address: Self.isAddress(text, of: AF_INET)
        case .ipv6Address: Self.isAddress(text, of: AF_INET6)
        case .url: matches(#"[A-Za-z][A-Za-z0-9+.-]*+://[^\s/?#]++\S*+"#)
        case .json: (try? JSONReader.readSecret(text.bytes)) != nil
        case .jsonc: Self.withoutComments(text).map { (try? JSONReader.readSecret($0.bytes)) != nil } ?? false
        }
    }

    private static func isAddress(_ text: UnsafeRawBufferPointer, of family: Int32) -> Bool {
        var address = in6_addr()
        let cString = SecretBytes(count: text.count + 1) { $0.copyMemory(from: text) }
        return !text.contains(0)
            && cString.withUnsafeBytes {
                inet_pton(family, $0.assumingMemoryBound(to: CChar.self).baseAddress, &address)
            } == 1
    }

    /// Replaces comments and trailing commas with spaces. Returns nil if a comment is unterminated.
    private static func withoutComments(_ text: UnsafeRawBufferPointer) -> SecretBytes? {
        var isComplete = true
        let json = SecretBytes(count: text.count) { json in
            json.copyMemory(from: text)
            var offset = 0
            var isInString = false
            var pendingCommaOffset = Int?.none
            func isAt(_ word: String) -> Bool { offset < text.count && text[offset...].starts(with: word.utf8) }
            func replaceWithSpaces(_ count: Int) {
                for _ in 0..<count {
                    json[offset] = UInt8(ascii: " ")
                    offset += 1
                }
            }
            while offset < text.count {
                if isInString {
                    isInString = !isAt("\"")
                    offset += isAt("\\") ? 2 : 1
                } else if isAt("//") {
                    while offset < text.count, !isAt("\n") { replaceWithSpaces(1) }
                } else if isAt("/*") {
                    replaceWithSpaces(2)
                    while offset < text.count, !isAt("*/") { replaceWithSpaces(1) }
                    if isAt("*/") { replaceWithSpaces(2) } else { isComplete = false }
                } else {
                    if let pendingCommaOffset, isAt("]") || isAt("}") { json[pendingCommaOffset] = UInt8(ascii: " ") }
                    if text[offset] > UInt8(ascii: " ") { pendingCommaOffset = isAt(",") ? offset : nil }
                    isInString = isAt("\"")
                    offset += 1
                }
            }
        }
        return isComplete ? json : nil
    }
}
