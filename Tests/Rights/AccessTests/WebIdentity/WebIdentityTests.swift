import IdentityProvider
import Testing

@testable import Access

@testable import Crypto
@testable import Encodings

struct WebIdentityTests {
    private func verdict(_ change: (inout TokenMaker) -> Void = { _ in }) throws -> WebIdentityVerdict {
        var maker = TokenMaker()
        change(&maker)
        return try WebIdentityVerdict(maker.token)
    }

    // MARK: Signatures

    @Test(arguments: [
        ("RS256", "one", ProviderKey.rsa), ("RS384", "one", .rsa), ("RS512", "one", .rsa), ("ES256", "two", .p256),
        ("ES384", "three", .p384),
        ("ES512", "four", .p521),
    ])
    func `each algorithm is accepted only with a matching key type`(algorithm: String, id: String, key: ProviderKey)
        throws
    {
        for _ in 0..<4 { // r or s of an ECDSA signature sometimes has leading zeros
            let identity = try verdict {
                $0.key = key
                $0.header["alg"] = "\"\(algorithm)\""
                $0.header["kid"] = "\"\(id)\""
            }.identity
            #expect(identity?.subject == "system:serviceaccount:ns:app" && identity?.audience == "sts.amazonaws.com")
            #expect(identity?.issuer == TokenMaker.issuer)
        }
        let others = ["one", "two", "three", "four"].filter { $0 != id }
        for other in others {
            #expect(
                try verdict {
                    $0.key = key
                    $0.header["alg"] = "\"\(algorithm)\""
                    $0.header["kid"] = "\"\(other)\""
                }.message == Self.invalid)
        }
    }

    /// Test vectors from RFC 7515, appendices A.2 and A.3. Their claims are not a valid identity, so only the signature
    /// is checked.
    @Test func `the RFC 7515 example signatures verify`() throws {
        let claims = "eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNvbS9pc19yb290Ijp0cnVlfQ"
        func bytes(_ text: String) throws -> [UInt8] { try #require(Base64URL.decode(text)) }
        let rsa = try #require(
            VerifyingKey(
                modulus: try bytes(
                    "ofgWCuLjybRlzo0tZWJjNiuSfb4p4fAkd_wWJcyQoTbji9k0l8W26mPddxHmfHQp-Vaw-4qPCJrcS2mJPMEzP1Pt0Bm4d4QlL-yRT-SFd2lZS-pCgNMsD1W_YpRPEwOW"
                        + "vG6b32690r2jZ47soMZo9wGzjb_7OMg0LOL-bSf63kpaSHSXndS5z5rexMdbBYUsLA9e-KXBdQOS-UTo7WTBEMa2R2CapHg665xsmtdVMTBQY4uDZlxvb3qCo5ZwKh9k"
                        + "G4LT6_I5IhlJH7aGhyxXFvUK-DWNmoudF8NAco9_h9iaGNj8q2ethFkMLs91kzk2PAcDTW9gb54h4FRWyuXpoQ"),
                exponent: [1, 0, 1]))
        let rsaSignature =
            "cC4hiUPoj9Eetdgtv3hF80EGrhuB__dzERat0XF9g2VtQgr9PJbu3XOiZj5RZmh7AAuHIm4Bh-0Qc_lF5YKt_O8W2Fp5jujGbds9uJdbF9CUAr7t1dnZcAcQjbKBYNX4BAyn"
            + "RFdiuB--f_nZLgrnbyTyWzO75vRK5h6xBArLIARNPvkSjtQBMHlb1L07Qe7K0GarZRmB_eSN9383LcOLn6_dO--xi12jzDwusC-eOkHWEsqtFZESc6BfI7noOPqvhJ1phCnv"
            + "Wh6IeYI2w9QOYEUipUTI8np6LbgGY9Fs98rqVt5AXLIhWkWywlVmtVrBp0igcN_IoypGlUPQGe77Rw"
        #expect(rsa.accepts(try bytes(rsaSignature), of: "eyJhbGciOiJSUzI1NiJ9.\(claims)".utf8Array, .sha256))
        let ecdsa = try #require(
            VerifyingKey(
                curve: .p256, x: try bytes("f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU"),
                y: try bytes("x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0")
            ))
        let ecdsaSignature = try bytes(
            "DtEhU3ljbEg8L38VWAfUAqOyKAM6-Xx-F4GawxaepmXFCgfTjDxw5djxLa8ISlSApmWQxfKTUJqPP3-Kg6NU1Q")
        let text = "eyJhbGciOiJFUzI1NiJ9.\(claims)".utf8Array
        #expect(ecdsa.accepts(ecdsaSignature, of: text, .sha256))
        #expect(!ecdsa.accepts(ecdsaSignature, of: text, .sha384))
        #expect(!ecdsa.accepts(ecdsaSignature.dropLast(), of: text, .sha256))
        #expect(!ecdsa.accepts([UInt8](repeating: 0, count: 64), of: text, .sha256))
    }

    @Test func `changing any bit invalidates a token`() throws {
        var maker = TokenMaker()
        maker.key = .p256
        maker.header["alg"] = #""ES256""#
        maker.header["kid"] = #""two""#
        let token = maker.token.utf8Array
        let keys = try JSONWebKeySet(TokenMaker.defaultKeySet)
        for i in token.indices {
            for bit in 0..<8 {
                var other = token
                other[i] ^= 1 << UInt8(bit)
                let text = String(decoding: other, as: UTF8.self)
                let identity = try? WebIdentityToken(text, now: TokenMaker.now).verify(
                    by: keys, audiences: ["sts.amazonaws.com"])
                if identity != nil { Issue.record("byte \(i), bit \(bit)") }
            }
        }
    }

    // MARK: Error responses

    static let invalid =
        "The web identity token provided could not be validated. See the AssumeRoleWithWebIdentity documentation for requirements."
    private static let otherAudience = "Incorrect token audience"
    private static let notToken =
        "The ID Token provided is not a valid JWT. (You may see this error if you sent an Access Token)"

    /// Claim values are JSON; nil removes the claim.
    @Test(
        arguments: [
            (["iss": nil], "Missing a required claim: iss"), (["sub": nil], "Missing a required claim: sub"),
            (["aud": nil], "Missing a required claim: aud"),
            (["iat": nil], "Missing a required claim: iat"), (["exp": nil], "Missing a required claim: exp"),
            (["iss": #""http://oidc.example.com""#], "Issuer must start with https://"),
            (["aud": "[]"], "Claim is not allowed to be empty: aud"), (["aud": #""""#], otherAudience),
            (["aud": #""someone else""#], otherAudience),
            (["aud": "1"], invalid),
            (
                ["aud": #"["sts.amazonaws.com","other"]"#],
                "Token audience contains more than one audience while authorized party is not present"
            ),
            (["azp": #""someone else""#], otherAudience), (["azp": #""""#], otherAudience), (["azp": "null"], invalid),
            (["iat": "null"], "Invalid timestamp in token claims."),
            (["exp": "1e99"], "Invalid timestamp in token claims."),
            (["nbf": #""soon""#], "Invalid timestamp in token claims."),
            (["iat": "1789127298"], "Token issued in the future: 1789127298"),
            (
                ["nbf": "1789127298"],
                "Token not yet valid: current date/time 1789123698 must be after or equal to the not-before date/time 1789127298"
            ),
            (["sub": "null"], invalid), (["sub": "[]"], invalid),
            (
                ["https://aws.amazon.com/tags": #"{"principal_tags":{"Team":"a"}}"#],
                "principal_tags passed in claim is not in correct format."
            ),
            (
                ["https://aws.amazon.com/tags": #"{"principal_tags":{"Team":["a","b"]}}"#],
                "principal_tags passed in claim is not in correct format."
            ),
            (["https://aws.amazon.com/tags": #""Team""#], "principal_tags passed in claim is not in correct format."),
            (
                ["https://aws.amazon.com/tags/principal_tags/Team": "[]"],
                "principal_tags passed in claim is not in correct format."
            ),
            (["https://aws.amazon.com/source_identity": "1"], invalid),
        ] as [([String: String?], String)])
    func `invalid claims get AWS's error message`(claims: [String: String?], message: String) throws {
        let verdict = try verdict { for (name, value) in claims { $0.claims[name] = value } }
        #expect(verdict == .refused(code: "InvalidIdentityToken", message: message))
    }

    @Test(arguments: ["iat": "1789123688.5", "exp": "1789124598.5"])
    func `a time may have a fraction, as RFC 7519 allows`(claim: String, time: String) throws {
        let verdict = try verdict { $0.claims[claim] = time }
        if case .refused = verdict { Issue.record("\(verdict)") }
    }

    @Test func `a malformed or unsigned token gets AWS's error message`() throws {
        let token = TokenMaker().token
        let parts = token.split(separator: ".").map(String.init)
        let header = Base64URL.encode(#"{"alg":"RS256"}"#.utf8Array)
        let long = String(repeating: "A", count: WebIdentityToken.characterCountMax)
        let deep = Base64URL.encode((String(repeating: "[", count: 500) + String(repeating: "]", count: 500)).utf8Array)
        let others = [
            "", ".", "..", "access token", parts[0] + "." + parts[1], token + ".", token + ".x", token + "=",
            "." + token,
            parts.reversed().joined(separator: "."),
            "\(header).W10.\(parts[2])", "\(header).\(deep).\(parts[2])", token + long,
        ]
        for other in others {
            #expect(
                try WebIdentityVerdict(other) == .refused(code: "InvalidIdentityToken", message: Self.notToken),
                "\(other.prefix(80))")
        }
        #expect(try verdict { $0.header["crit"] = #"["b64"]"# }.message == Self.notToken)
        #expect(try verdict { $0.header["alg"] = nil }.message == Self.notToken)

        for algorithm in ["none", "None", "nOnE"] {
            let header = Base64URL.encode("{\"alg\":\"\(algorithm)\"}".utf8Array)
            for end in ["", parts[2]] {
                #expect(
                    try WebIdentityVerdict("\(header).\(parts[1]).\(end)").message == "We don't accept unsigned JWTs")
            }
        }
        #expect(try WebIdentityVerdict("\(parts[0]).\(parts[1]).").message == "We don't accept unsigned JWTs")
    }

    @Test(arguments: ["HS256", "PS256", "EdDSA", "ES256K", "rs256", ""])
    func `other algorithms are refused`(name: String) throws {
        #expect(try verdict { $0.header["alg"] = "\"\(name)\"" }.message == Self.invalid)
    }

    @Test func `time claims allow five minutes of skew, as on AWS`() throws {
        let token = TokenMaker().token
        let expiresAt = TokenMaker.now + 900
        #expect(try WebIdentityVerdict(token, now: expiresAt + 299).identity != nil)
        #expect(
            try WebIdentityVerdict(token, now: expiresAt + 300)
                == .refused(
                    code: "ExpiredTokenException",
                    message:
                        "Token expired: current date/time \(expiresAt + 300) must be before the expiration date/time \(expiresAt)"
                ))
        for claim in ["iat", "nbf"] {
            #expect(try verdict { $0.claims[claim] = "\(TokenMaker.now + 300)" }.identity != nil)
            #expect(try verdict { $0.claims[claim] = "\(TokenMaker.now + 301)" }.identity == nil)
        }
        #expect(
            try verdict {
                $0.claims["exp"] = "\"\(expiresAt)\""
                $0.claims["iat"] = "\"\(TokenMaker.now)\""
            }.identity != nil)
    }

    // MARK: Keys

    @Test func `a token must name its key if the set has several`() throws {
        #expect(try verdict { $0.header["kid"] = #""five""# }.message == Self.invalid)
        #expect(try verdict { $0.header["kid"] = #""""# }.message == Self.invalid)
        var maker = TokenMaker()
        maker.header["kid"] = nil
        #expect(try WebIdentityVerdict(maker.token).message == Self.invalid)
        #expect(try WebIdentityVerdict(maker.token, keys: TokenMaker.keySet([("x", .rsa)])).identity != nil)
        let token = TokenMaker().token
        let other = ProviderKey(rsaBitCount: 2_048)
        #expect(try WebIdentityVerdict(token, keys: TokenMaker.keySet([("one", other)])).message == Self.invalid)
        #expect(
            try WebIdentityVerdict(token, keys: TokenMaker.keySet([("one", other), ("one", .rsa)])).identity != nil)
        #expect(
            try WebIdentityVerdict(
                token, keys: TokenMaker.keySet([("one", .rsa)], adding: ["use": #""sig""#, "key_ops": #"["verify"]"#])
            ).identity
                != nil)
    }

    @Test func `a key set without a usable signing key is refused`() throws {
        func error(_ text: String) -> JSONWebKeySetError? {
            #expect(throws: JSONWebKeySetError.self) { try JSONWebKeySet(text) }
        }
        func omissionCount(_ text: String) -> Int? {
            guard case .noKey(let omissions)? = error(text) else { return nil }
            return omissions.count
        }
        #expect(error("\n") == .notJSON(line: 2, reason: "the text ends too early"))
        #expect(
            error("[]") == .malformed && error(#"{"keys":{}}"#) == .malformed && omissionCount(#"{"keys":[]}"#) == 0)
        #expect(error(String(repeating: " ", count: JSONWebKeySet.byteCountMax + 1)) == .tooLong)
        #expect(
            error("{\"keys\":[" + [String](repeating: "{}", count: 201).joined(separator: ",") + "]}") == .tooManyKeys)
        let useless = [
            ["use": #""enc""#], ["key_ops": #"["sign"]"#], ["key_ops": "1"], ["kty": #""oct""#], ["n": #""AQ""#],
            ["n": "1"], ["e": #""AAAAAAE""#],
            ["kid": "1"],
            ["n": "\"\(Base64URL.encode([UInt8](repeating: 0xFF, count: 1_025)))\""],
        ]
        for members in useless {
            #expect(omissionCount(TokenMaker.keySet([("one", .rsa)], adding: members)) == 1, "\(members)")
        }
        #expect(omissionCount(TokenMaker.keySet([("one", ProviderKey(rsaBitCount: 1_024))])) == 1)
        // A point that is not on the curve, the wrong curves, and a coordinate of the wrong length.
        for members in [
            ["x": "\"\(Base64URL.encode([UInt8](repeating: 1, count: 32)))\""], ["crv": #""P-384""#],
            ["crv": #""secp256k1""#], ["y": #""AQ""#],
        ] {
            #expect(omissionCount(TokenMaker.keySet([("two", .p256)], adding: members)) == 1, "\(members)")
        }
    }

    @Test func `only the public parts of a key set are kept`() throws {
        let others = ["d": #""secret""#, "x5c": #"["certificate"]"#, "y": #""\"""#, "use": #""sig""#]
        let set = try JSONWebKeySet(TokenMaker.keySet([("two", .rsa), ("one", .rsa)], adding: others))
        #expect(set.keyIDs == ["one", "two"] && !set.json.contains("secret") && !set.json.contains("x5c"))
        #expect(try WebIdentityVerdict(TokenMaker().token, keys: set.json).identity != nil)
        #expect(try JSONWebKeySet(set.json).json == set.json)
        #expect(throws: JSONWebKeySetError.self) { try JSONWebKeySet(TokenMaker.keySet([(#"a\""#, .rsa)])) }
    }

    // MARK: Other claims

    @Test func `session claims are read in nested and flat form`() throws {
        let nested = try verdict {
            $0.claims["https://aws.amazon.com/tags"] =
                #"{"principal_tags":{"Team":["a"],"Cost":[""]},"transitive_tag_keys":["Team"]}"#
            $0.claims["https://aws.amazon.com/source_identity"] = #""alice""#
            $0.claims["amr"] = #"["authenticated","mfa"]"#
        }.identity
        #expect(
            nested?.tags == [SessionTag(key: "Team", value: "a"), SessionTag(key: "Cost", value: "")]
                && nested?.transitiveTagKeys == ["Team"])
        #expect(
            nested?.sourceIdentity == "alice" && nested?.claims["amr"] == .list(["authenticated", "mfa"])
                && nested?.allowedRoleARNs == nil)
        let flat = try verdict {
            $0.claims["https://aws.amazon.com/tags/principal_tags/Team"] = #""a""#
            $0.claims["https://aws.amazon.com/tags/transitive_tag_keys"] = #"["Team"]"#
        }.identity
        #expect(
            flat?.tags == [SessionTag(key: "Team", value: "a")] && flat?.transitiveTagKeys == ["Team"]
                && flat?.sourceIdentity == nil)
    }

    @Test func `simple claims are kept for conditions under lowercase names`() throws {
        let claims = try verdict {
            $0.claims.merge([
                "Ref": #""main""#, "run": "1.50", "safe": "true", "teams": #"["a",2,null]"#, "none": "[]",
                "pod": #"{"a":"b"}"#,
            ]) { $1 }
        }.identity?.claims
        #expect(
            claims?["ref"] == .single("main") && claims?["run"] == .single("1.50") && claims?["safe"] == .single("true")
        )
        #expect(claims?["teams"] == .list(["a", "2"]) && claims?["none"] == .list([]) && claims?["pod"] == nil)
        #expect(try verdict { $0.claims["SUB"] = "{}" }.message == WebIdentityFailure.ambiguousClaims.message)
    }

    @Test func `azp selects the audience, and a subject may be a number`() throws {
        let identity = try verdict {
            $0.claims["aud"] = #"["a","b"]"#
            $0.claims["azp"] = #""other""#
            $0.claims["sub"] = "123"
        }.identity
        #expect(identity?.audience == "other" && identity?.subject == "123")
        #expect(try verdict { $0.claims["aud"] = #"["other"]"# }.identity?.audience == "other")
    }

    @Test(arguments: [
        (nil, true), ("null", true), (#"["arn:r"]"#, true), (#""arn:r""#, true), (#""arn:x; arn:r ""#, true),
        (#"[1,"arn:r"]"#, true),
        (#"["arn:x"]"#, false),
        ("[]", false), (#""""#, false), ("1", false), (#""arn:*""#, false), (#"["ARN:R"]"#, false),
        (#""arn:x,arn:r""#, false),
    ])
    func `the roles claim restricts which roles may be assumed`(claim: String?, isAllowed: Bool) throws {
        let identity = try #require(try verdict { $0.claims["https://aws.amazon.com/roles"] = claim }.identity)
        do throws(WebIdentityFailure) {
            try identity.checkIsAllowed(role: "arn:r")
            #expect(isAllowed)
        } catch {
            #expect(
                !isAllowed
                    && error.message == "The target role ARN is not present in the roles claim of the identity token")
        }
    }
}

extension VerifyingKey {
    fileprivate func accepts(_ signature: [UInt8], of text: [UInt8], _ hash: HashAlgorithm) -> Bool {
        isValidSignature(signature, of: text.span.bytes, hash: hash)
    }
}
