import IdentityProvider
import JSON
import Policies

@testable import Access

@testable import Crypto

@testable import Encodings
@testable import Import

@testable import Rotation

@testable import State

/// Fuzz targets for text that users write: policies, tokens, schedules and files.
extension FuzzTarget {
    private static let policyTexts = [
        #"""
        {"Version":"2012-10-17","Id":"a","Statement":[{"Sid":"a","Effect":"Allow","Action":["secretsmanager:Get*","kms:*"],
        "Resource":"arn:aws:secretsmanager:*:*:secret:${aws:username, 'x'}/${*}-??????","Condition":{"ForAnyValue:StringLikeIfExists":{"aws:TagKeys":["a*"]},
        "IpAddress":{"aws:SourceIp":["10.0.0.0/8","2001:db8::/32"]},"DateLessThan":{"aws:CurrentTime":"2030-01-02T03:04:05.6+01:00"},
        "NumericLessThan":{"aws:EpochTime":1.5},"Null":{"aws:userid":"false"},"ArnNotLike":{"aws:PrincipalArn":"arn:aws:iam::*:user/a"},
        "BinaryEquals":{"a:b":"QQ=="},"Bool":{"aws:SecureTransport":true}}},{"Effect":"Deny","NotAction":"iam:*","NotResource":"*"}]}
        """#,
        #"{"Version":"2012-10-17","Statement":{"Effect":"Allow","Principal":{"AWS":["111122223333","*"],"Service":"lambda.amazonaws.com"},"Action":"*","Resource":"*"}}"#,
        #"""
        {"Version":"2012-10-17","Statement":{"Effect":"Allow","Action":"sts:AssumeRoleWithWebIdentity",
        "Principal":{"Federated":"arn:aws:iam::111122223333:oidc-provider/a.example:8443/b/"},"Condition":{"StringEquals":{"a.example:8443/b/:sub":"c"}}}}
        """#,
    ]

    static let policies = FuzzTarget("policies", texts: policyTexts) { input in
        let text = input.text
        let caller = Caller.identity(arn: "arn:aws:iam::111122223333:user/a", id: "AIDA")
        guard let resource = ResourceName(arn: "arn:aws:secretsmanager:us-east-1:111122223333:secret:a/*-AbCdEf") else {
            return false
        }
        let request = AccessRequest(caller: caller, action: Action("secretsmanager:GetSecretValue"), resource: resource)
        let policies = [PolicyUse.identity, .resource, .trust].compactMap { try? Policy(text, for: $0) }
        for policy in policies {
            _ = (policy.isPublic, PolicyText.replacingPrincipals(in: text) { _ in "AIDA" })
            let own = policy.use == .identity ? [policy] : []
            for value in [ContextValue.text("a"), .texts(["10.1.2.3", "1"]), .time(millisecondsSince1970: 1), nil] {
                _ = CallerPolicies(identity: PolicySet(own)).decide(request, resourcePolicy: own.isEmpty ? policy : nil)
                { _ in value }
            }
        }
        return !policies.isEmpty
    }

    /// The input is the header and the claims, one line each. The fuzzer would never reach the claims through Base64
    /// and a signature.
    static let jwt = FuzzTarget(
        "jwt",
        texts: [
            TokenMaker.jsonObject(TokenMaker().header) + "\n"
                + TokenMaker.jsonObject(
                    TokenMaker().claims.merging([
                        "amr": #"["mfa"]"#, "nbf": #""1""#, "groups": #"["a",1,true]"#,
                        "https://aws.amazon.com/tags": #"{"principal_tags":{"a":["b"]},"transitive_tag_keys":["a"]}"#,
                        "kubernetes.io":
                            #"{"namespace":"a","pod":{"name":"b","uid":"c"},"serviceaccount":{"name":"d"}}"#,
                    ]) { $1 })
        ]
    ) { input in
        _ = try? WebIdentityToken(input.text, now: TokenMaker.now)
        let parts = input.split(separator: UInt8(ascii: "\n"), maxSplits: 1).map { Array($0) }
        guard
            let token = try? WebIdentityToken(
                parts.map { Base64URL.encode($0) + "." }.joined() + "AAAA", now: TokenMaker.now)
        else { return false }
        precondition(
            providerKeys.map { (try? token.verify(by: $0, audiences: [token.audience])) == nil } == true,
            "a token without a valid signature must be refused")
        guard let text = parts.last, let claims = try? JSONReader.read(text.span.bytes) else { return false }
        return (try? WebIdentity(claims, issuer: token.issuer, audience: token.audience)) != nil
    }

    private static let providerKeys = try? JSONWebKeySet(TokenMaker.defaultKeySet)

    static let keySets = FuzzTarget(
        "key-sets", texts: [TokenMaker.defaultKeySet, TokenMaker.keySet([("a", .p256)], adding: ["use": #""sig""#])]
    ) { input in
        (try? JSONWebKeySet(input.text)) != nil
    }

    /// The input is a schedule expression, optionally followed by `|` and a duration.
    static let schedules = FuzzTarget(
        "schedules",
        texts: [
            "rate(10 days)|3h", "rate(4 hours)", "cron(0 8/12 ? 1-6 SUN#2 *)|2h", "cron(0 1 L JAN,MAR ? *)",
            "cron(0 4 ? * 2-6 *)",
        ]
    ) { input in
        let parts = input.split(separator: UInt8(ascii: "|"), maxSplits: 1).map { Array($0).text }
        guard
            let schedule = try? RotationSchedule(
                RotationRules(expression: parts.first, duration: parts.dropFirst().first))
        else { return false }
        let now = Timestamp(millisecondsSince1970: 1_789_123_698_000)
        precondition(
            schedule.window(after: now).lowerBound > now && schedule.daysApart(after: now) > 0,
            "the next window must be in the future")
        return true
    }

    private static let shellText =
        "set -a\nA=$'\\x41\\101' B+=\"${A:-c}$(d ')')\"; C=`e`\\\nf\nD: $$g\nE={\n}\nF<<EOF\nEOF\nsops_mac=ENC[AES256_GCM,"

    static let environment = FuzzTarget(
        "env",
        texts: [
            "\u{FEFF}# a\r\nexport A=b # c\nB=\"d\\n\\\"e\nf\"\nC='g'\nD = ${A}\nE=-----BEGIN X-----\nQQ==\n-----END X-----\nA=again\n",
            shellText,
        ]
    ) { input in
        let text = SecretBytes(copying: input.span.bytes)
        text.withUnsafeBytes {
            _ = (EncryptedText.encryptionError(forFile: $0, format: .env), EncryptedText.encryptionError(forValue: $0))
        }
        let dialects: [EnvironmentDialect?] = [nil] + EnvironmentDialect.allCases
        return dialects.map { EnvironmentReader.read(text, dialect: $0) }.allSatisfy { !$0.isEmpty }
    }
}
