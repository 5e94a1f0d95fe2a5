internal import AuditRecords
internal import Encodings
internal import State

/// Starts failover calls (regions.md R31).
extension Call {
    /// Makes this a failover call, because it is signed for `name`.
    mutating func beginFailover(signedFor name: String) throws(APIError) {
        state.audit?.add { $0.add(signedRegion: name, failoverRegion: name) }
        guard let context = try FailoverContext(region: name, account: account, isSignedForRegion: true, services)
        else {
            noteFailoverRefused(for: name)
            throw .regionNotServed(
                name, by: region, "The account \(account) is not shared with",
                advice: "Set the client's region to \(region)"
            )
        }
        guard endpoint.servesFailover else { throw context.refusal(ofRegionalAction: endpoint.action) }
        failover = context
        exchange?.failover = context
    }

    /// Returns the call as a failover call if `id` is an ARN of a failover region. Only such a call resolves that ARN.
    /// A batch asks for each item, so that its other items are judged as local ones.
    package func addressing(_ id: String) throws(APIError) -> Call {
        guard id.mayBeARN(outside: self), failover == nil, endpoint.servesFailover, let name = ARN(id)?.region,
            let context = try FailoverContext(region: name, account: account, services)
        else { return self }
        state.audit?.add { $0.add(signedRegion: region, failoverRegion: name) }
        var call = self
        call.failover = context
        exchange?.failover = context
        return call
    }

    /// Returns a local ARN as the caller knows it. Members named `ARN` need no such call.
    package func inSignedRegion(_ arn: String) -> String {
        guard let failover, failover.isSignedForRegion else { return arn }
        return ARN(arn)?.inRegion(failover.region.name) ?? arn
    }
}

extension String {
    /// False for a name, and for an ARN of the call's own region. It spares local reads the parsing of an ARN.
    func mayBeARN(outside call: Call) -> Bool {
        var text = self
        return text.withUTF8 { bytes in
            let colon = UInt8(ascii: ":")
            guard bytes.count > 3, bytes[3] == colon, let partitionEnd = bytes[4...].firstIndex(of: colon),
                let serviceEnd = bytes[(partitionEnd + 1)...].firstIndex(of: colon)
            else { return false }
            var region = call.region
            return region.withUTF8 { !bytes[(serviceEnd + 1)...].prefix { $0 != colon }.elementsEqual($0) }
        }
    }
}

extension AuditFields {
    mutating func add(signedRegion: String, failoverRegion: String) {
        for detail in ["signedRegion=\(signedRegion)", "failoverRegion=\(failoverRegion)"]
        where !values(.detail).contains(detail) {
            add(.detail, detail)
        }
    }
}
