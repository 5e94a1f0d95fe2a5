import Testing

@testable import Policies

/// Tests which secret policies count as public (iam.md section 7, behaviour 3.16).
struct PublicAccessTests {
    static let rows: [(condition: String?, isPublic: Bool)] = [
        (nil, true), (#"{"StringEquals":{"aws:PrincipalOrgID":"o-1"}}"#, false),
        (#"{"StringEquals":{"AWS:principalorgid":"o-1"}}"#, false),
        (#"{"StringNotEquals":{"aws:PrincipalOrgID":"o-1"}}"#, true),
        (#"{"StringEqualsIfExists":{"aws:PrincipalOrgID":"o-1"}}"#, true),
        (#"{"ForAllValues:StringEquals":{"aws:PrincipalOrgPaths":"o-1/*"}}"#, true),
        (#"{"ForAnyValue:StringLike":{"aws:PrincipalOrgPaths":"o-1/*"}}"#, false),
        (#"{"StringLike":{"aws:PrincipalArn":"*"}}"#, true),
        (#"{"StringLike":{"aws:PrincipalArn":["arn:aws:iam::123456789012:role/r","*"]}}"#, true),
        (#"{"ArnLike":{"aws:PrincipalArn":"arn:aws:iam::123456789012:role/*"}}"#, false),
        (#"{"StringEquals":{"aws:PrincipalArn":"${aws:PrincipalArn}"}}"#, true),
        (#"{"IpAddress":{"aws:SourceIp":"10.0.0.0/8"}}"#, false),
        (#"{"IpAddress":{"aws:SourceIp":"0.0.0.0/0"}}"#, true),
        (#"{"IpAddress":{"aws:SourceIp":"1.2.3.4"}}"#, false),
        (#"{"IpAddress":{"aws:SourceIp":["10.0.0.0/8","0.0.0.0/7"]}}"#, true),
        (#"{"IpAddress":{"aws:SourceIp":"::/0"}}"#, true),
        (#"{"IpAddress":{"aws:SourceIp":"2001:db8::/32"}}"#, false),
        (#"{"NotIpAddress":{"aws:SourceIp":"1.2.3.4"}}"#, true), (#"{"Bool":{"aws:SecureTransport":"true"}}"#, true),
        (#"{"Null":{"aws:PrincipalArn":"false"}}"#, true),
        (#"{"StringEquals":{"aws:PrincipalOrgID":[]}}"#, true),
        // Recorded on AWS.
        (#"{"StringEquals":{"aws:PrincipalAccount":"123456789012"}}"#, false),
        (#"{"StringEquals":{"aws:Referer":"https://example.org"}}"#, true),
        // Anybody can create an account with a role of that name.
        (#"{"ArnLike":{"aws:PrincipalArn":"arn:aws:iam::*:role/reader"}}"#, true),
        (#"{"StringLike":{"aws:PrincipalArn":"arn:*"}}"#, true),
        (#"{"StringLike":{"aws:PrincipalAccount":"1*"}}"#, true),
        (#"{"ArnLike":{"aws:SourceArn":"arn:aws:s3:::b*"}}"#, true),
        (#"{"ArnEquals":{"aws:SourceArn":"arn:aws:s3:::b"}}"#, false),
        (#"{"StringLike":{"aws:userid":"AROAREADER:*"}}"#, false), (#"{"StringLike":{"aws:userid":"AROA*"}}"#, true),
        (#"{"NumericEquals":{"aws:PrincipalAccount":"123456789012"}}"#, false),
        (#"{"NumericGreaterThan":{"aws:PrincipalAccount":"1"}}"#, true),
        // One condition that pins the caller is enough.
        (#"{"Bool":{"aws:SecureTransport":"true"},"StringEquals":{"aws:SourceVpc":"vpc-1"}}"#, false),
    ]

    @Test(arguments: rows.indices)
    func `a wildcard principal is public unless a condition pins the caller`(_ number: Int) throws {
        let (condition, isPublic) = Self.rows[number]
        func allowsPublic(_ principal: String, _ effect: String = "Allow") throws -> Bool {
            try Policy(
                Example.document(Example.statement(effect, principal: principal, condition: condition)), for: .resource
            ).isPublic
        }
        #expect(try allowsPublic(#""*""#) == isPublic)
        #expect(try allowsPublic(#"{"AWS":["123456789012","*"]}"#) == isPublic)
        #expect(try !allowsPublic(#""*""#, "Deny"))
        #expect(try !allowsPublic(#"{"AWS":"123456789012"}"#))
        let exception = Example.document(
            #"{"Effect":"Allow","NotPrincipal":{"AWS":"123456789012"},"Action":"*","Resource":"*","Condition":\#(condition ?? "{}")}"#
        )
        #expect(try Policy(stored: exception, for: .resource).isPublic == isPublic)
    }
}
