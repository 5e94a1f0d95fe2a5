internal import AgentConfig
internal import CommandLine
internal import Crypto
internal import JSON

extension Template {
    /// A condition that a placeholder's value must meet.
    struct Check: Sendable {
        let placement: Placement
        /// How many of the filters the value has passed when it is checked.
        let filterCount: Int

        init(_ placement: Placement, filterCount: Int) {
            self.placement = placement
            self.filterCount = filterCount
        }
    }
}

extension Template.Placeholder {
    private static let rawAdvice = "if the value is stored escaped, or meant as syntax, add |raw"

    /// - Throws: ``InvalidValue`` that completes a sentence about the value, and quotes nothing of it.
    func check(_ value: SecretBytes, filterCount: Int) throws(InvalidValue) {
        for check in checks where check.filterCount == filterCount {
            switch check.placement {
            case .jsonValue(let isKey) where !value.isJSON(mustBeString: isKey):
                throw InvalidValue("would break the JSON, since it has no quotes; add |json; \(Self.rawAdvice)")
            case _ where !value.contains(anyOf: check.placement.forbidden): break
            case .unescaped(_, _, _, let tolerance) where tolerance.contains(.jsonContainer) && value.isJSONContainer:
                break
            case .unescaped(let place, let advice, let forbidden, let tolerance):
                guard value.contains(anyOf: forbidden, ignoringLineEnd: tolerance.contains(.finalLineEnd)) else {
                    break
                }
                throw InvalidValue("would break \(place); \(advice); \(Self.rawAdvice)")
            case .fragile(let reason, _):
                let advice = "\(subject(of: check)) \(reason)"
                throw InvalidValue(
                    filters.prefix(filterCount).last == .shell
                        ? "has shell syntax that would take effect here: \(advice)"
                        : "would be misread here: \(advice); if the escapes are meant to stay, end it with |raw")
            case .forbids(_, let reason): throw InvalidValue(reason)
            case .invalid, .jsonValue: break
            }
        }
    }

    /// Says how some value would break this place, and what to write instead.
    ///
    /// - Parameter sharesLine: Whether there is other text in the placeholder's line.
    func risk(sharesLine: Bool) -> String? {
        let start = "another value of '\(reference)' could break"
        for check in checks {
            switch check.placement {
            case .unescaped(let place, let advice, _, _): return "\(start) \(place); \(advice); \(Self.rawAdvice)"
            case .jsonValue: return "\(start) the JSON; add |json for a string, or |raw for a number or an object"
            case .fragile(let reason, _): return "\(subject(of: check)) \(reason)"
            case .forbids, .invalid: continue
            }
        }
        guard filters.isEmpty, sharesLine else { return nil }
        return "\(start) the line; add the filter of the file's format, such as |yaml, or |raw to insert it as it is"
    }

    private func subject(of check: Template.Check) -> String {
        filters.prefix(check.filterCount).last.map { "|\($0.rawValue)" } ?? "the placeholder"
    }
}

extension SecretBytes {
    fileprivate func contains(anyOf texts: [String], ignoringLineEnd: Bool = false) -> Bool {
        withUnsafeBytes { bytes in
            var value = bytes[...]
            while ignoringLineEnd, value.last?.isOne(of: "\r\n") == true { value = value.dropLast() }
            return texts.contains { Self.matches(value, Array($0.utf8)[...]) }
        }
    }

    private static func matches(_ value: Slice<UnsafeRawBufferPointer>, _ text: ArraySlice<UInt8>) -> Bool {
        let (start, end) = (Placement.start.utf8, Placement.end.utf8)
        let isAtStart = text.starts(with: start)
        let isAtEnd = text.suffix(end.count).elementsEqual(end)
        let text = text.dropFirst(isAtStart ? start.count : 0).dropLast(isAtEnd ? end.count : 0)
        if isAtStart { return isAtEnd ? value.elementsEqual(text) : value.starts(with: text) }
        if isAtEnd { return value.suffix(text.count).elementsEqual(text) }
        var rest = value
        for part in text.split(whereSeparator: { $0 == Placement.anyText.asciiValue }) {
            guard let range = rest.firstRange(of: part) else { return false }
            rest = rest[range.upperBound...]
        }
        return true
    }

    fileprivate var isJSONContainer: Bool {
        withUnsafeBytes { $0.first?.isOne(of: "[{") == true } && isJSON(mustBeString: false)
    }

    fileprivate func isJSON(mustBeString: Bool) -> Bool {
        var limits = JSONLimits()
        // The limit on a value's size already bounds both counts.
        limits.values = max(count, 1)
        limits.numberBytes = max(count, 1)
        guard let json = try? JSONReader.readSecret(bytes, limits: limits) else { return false }
        if case .secret = json { return true }
        return !mustBeString
    }
}
