internal import ByteCodec

/// The encoding of a session inside its token. Only data that the cluster sealed is decoded, so the decoder puts no
/// limits on lengths.
extension Session {
    func encode(to bytes: inout [UInt8]) {
        switch source {
        case .role(let id, let name):
            bytes.write(SourceTag.role)
            bytes.write(id)
            bytes.write(name)
        case .root: bytes.write(SourceTag.root)
        case .user(let user):
            bytes.write(SourceTag.user)
            bytes.write(user)
        case .federatedUser(let user):
            bytes.write(SourceTag.federatedUser)
            bytes.write(optional: user) { $0.write($1) }
        }
        bytes.write(name)
        bytes.write(issuedAt)
        bytes.write(expiresAt)
        bytes.write(optional: policy) { $0.write($1) }
        bytes.write(list: managedPolicyARNs) { $0.write($1) }
        bytes.write(list: tags) {
            $0.write($1.key)
            $0.write($1.value)
        }
        bytes.write(list: transitiveTagKeys) { $0.write($1) }
        bytes.write(optional: sourceIdentity) { $0.write($1) }
        bytes.write(isChained)
        bytes.write(optional: webIdentity) {
            $0.write($1.provider)
            $0.write($1.subject)
            $0.write($1.audience)
        }
        // Only token format 2 includes the long-term key.
        if let longTermKey {
            bytes.write(longTermKey.id)
            bytes.write(longTermKey.account)
        }
        // The sign-in is written from feature level 8 on, in either token format. Its leading zero distinguishes it
        // from a runner claim, which starts with the length of an account ID.
        if let signIn {
            bytes.write(UInt8(0))
            bytes.write(field: signIn.id)
            bytes.write(signIn.account)
            bytes.write(signIn.personName)
            bytes.write(signIn.hasSecondFactor)
            bytes.write(signIn.expiresAt)
        }
        // The access request is written from feature level 10 on, and has a leading one.
        if let id = signIn?.accessRequestID {
            bytes.write(UInt8(1))
            bytes.write(id)
        }
        // The job is written from feature level 10 on, and has a leading two.
        if let job {
            bytes.write(UInt8(2))
            bytes.write(job.repository)
            bytes.write(job.run)
            bytes.write(optional: job.actor) { $0.write($1) }
        }
        if let runnerClaim {
            bytes.write(runnerClaim.account)
            bytes.write(runnerClaim.number)
            bytes.write(runnerClaim.nonce)
        }
    }

    init(decoding reader: inout ByteReader, hasKey: Bool) throws(DecodingFailure) {
        let source: Source =
            switch try reader.number(UInt8.self) {
            case SourceTag.role: .role(id: try reader.text(), name: try reader.text())
            case SourceTag.root: .root
            case SourceTag.user: .user(try reader.user())
            case SourceTag.federatedUser:
                .federatedUser(of: try reader.optional { reader throws(DecodingFailure) in try reader.user() })
            default: throw .unknownValue
            }
        self.init(source, name: try reader.text(), issuedAt: try reader.number(), expiresAt: try reader.number())
        policy = try reader.optional { reader throws(DecodingFailure) in try reader.text() }
        managedPolicyARNs = try reader.list { reader throws(DecodingFailure) in try reader.text() }
        tags = try reader.list { reader throws(DecodingFailure) in
            SessionTag(key: try reader.text(), value: try reader.text())
        }
        transitiveTagKeys = try reader.list { reader throws(DecodingFailure) in try reader.text() }
        sourceIdentity = try reader.optional { reader throws(DecodingFailure) in try reader.text() }
        isChained = try reader.flag()
        webIdentity = try reader.optional { reader throws(DecodingFailure) in
            WebIdentity(provider: try reader.text(), subject: try reader.text(), audience: try reader.text())
        }
        if hasKey { longTermKey = LongTermKey(id: try reader.text(), account: try reader.text()) }
        var lookahead = reader
        if (try? lookahead.number(UInt8.self)) == 0 {
            reader = lookahead
            signIn = SignIn(
                id: try reader.field(), account: try reader.text(), personName: try reader.text(),
                hasSecondFactor: try reader.flag(),
                expiresAt: try reader.number())
        }
        lookahead = reader
        if signIn != nil, !reader.isAtEnd, try lookahead.number(UInt8.self) == 1 {
            reader = lookahead
            signIn?.accessRequestID = try reader.text()
        }
        lookahead = reader
        if !reader.isAtEnd, try lookahead.number(UInt8.self) == 2 {
            reader = lookahead
            job = CIJob(
                repository: try reader.text(), run: try reader.text(),
                actor: try reader.optional { reader throws(DecodingFailure) in try reader.text() })
        }
        if !reader.isAtEnd {
            runnerClaim = RunnerClaim(
                account: try reader.text(), number: try reader.number(), nonce: try reader.number())
        }
    }

    private enum SourceTag {
        static let role: UInt8 = 1
        static let root: UInt8 = 2
        static let user: UInt8 = 3
        static let federatedUser: UInt8 = 4
    }
}

extension ByteWriter {
    fileprivate mutating func write(_ user: Principal.User) {
        write(user.id)
        write(user.name)
        write(user.path)
    }
}

extension ByteReader {
    fileprivate mutating func user() throws(DecodingFailure) -> Principal.User {
        Principal.User(id: try text(), name: try text(), path: try text())
    }
}
