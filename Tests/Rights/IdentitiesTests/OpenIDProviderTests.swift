import Testing

@testable import Identities

struct OpenIDProviderTests {
    @Test func providerLifecycle() throws {
        var iam = Example.empty
        let url = "https://oidc.eks.eu-north-1.amazonaws.com:443/id/ABC"
        let first = String(repeating: "a", count: 40)
        let second = String(repeating: "b", count: 40)
        let provider = try iam.createOpenIDProvider(
            url, clientIDs: ["sts.amazonaws.com"], thumbprints: [first], at: Example.now)
        #expect(provider.arn == Example.arn("oidc-provider/oidc.eks.eu-north-1.amazonaws.com/id/ABC"))
        #expect(provider.url == "oidc.eks.eu-north-1.amazonaws.com/id/ABC")
        #expect(throws: IdentityFailure.exists("Provider with url \(url) already exists.")) {
            try iam.createOpenIDProvider(url, at: 0)
        }

        try iam.addClientID("b", toOpenIDProvider: provider.arn)
        try iam.addClientID("b", toOpenIDProvider: provider.arn)
        try iam.removeClientID("sts.amazonaws.com", fromOpenIDProvider: provider.arn)
        try iam.removeClientID("unknown", fromOpenIDProvider: provider.arn)
        try iam.setThumbprints([second, first], ofOpenIDProvider: provider.arn)
        try iam.setKeySet("keys", ofOpenIDProvider: provider.arn)
        let changed = try iam.openIDProvider(provider.arn)
        #expect(changed.keySet == "keys")
        #expect((changed.clientIDs, changed.thumbprints) == (["b"], [second, first]))
        #expect(iam.allOpenIDProviders == [changed])

        try iam.deleteOpenIDProvider(provider.arn)
        let missing = IdentityFailure.noSuch("OpenIDConnect Provider not found for arn \(provider.arn)")
        #expect(throws: missing) { try iam.openIDProvider(provider.arn) }
        #expect(throws: missing) { try iam.addClientID("b", toOpenIDProvider: provider.arn) }
        #expect(throws: missing) { try iam.setThumbprints([], ofOpenIDProvider: provider.arn) }
        #expect(throws: IdentityFailure.noSuch("OpenId connect Provider \(provider.arn) cannot be found.")) {
            try iam.deleteOpenIDProvider(provider.arn)
        }
        #expect(try iam.createOpenIDProvider(url, at: 0).keySet == nil)
    }

    @Test func `a trailing slash is stored in the row, not in its key`() throws {
        var iam = Example.empty
        let provider = try iam.createOpenIDProvider("https://a.example.com:8443/t/", at: 1)
        #expect(
            provider.arn == Example.arn("oidc-provider/a.example.com:8443/t/")
                && provider.url == "a.example.com:8443/t/")
        #expect(try iam.openIDProvider(String(provider.arn.dropLast())) == provider)
        _ = try iam.createOpenIDProvider("https://b.example.com", at: 1)
        let rows = iam.takeChanges().map { row -> String in
            let key = String(decoding: row.key.dropFirst(), as: UTF8.self)
            let content = String(decoding: row.content ?? [], as: UTF8.self)
            return "\(key) \(content)"
        }
        #expect(
            rows == [
                #"a.example.com:8443/t {"createdAt":1,"hasTrailingSlash":true,"url":"a.example.com:8443/t"}"#,
                #"b.example.com {"createdAt":1,"url":"b.example.com"}"#,
            ])
    }

    @Test func refusedProviders() throws {
        var iam = Example.empty
        #expect(throws: IdentityFailure.invalid(nil)) { try iam.createOpenIDProvider("http://a.example.com", at: 0) }
        for url in [
            "a.example.com", "https://", "https://a b", "https://a.example.com/?x", "https://a.example.com:0",
            "ftp://a.example.com",
        ] {
            #expect(throws: IdentityFailure.validation("Invalid Open ID Connect Provider URL")) {
                try iam.createOpenIDProvider(url, at: 0)
            }
        }
        let url = "https://a.example.com"
        #expect(throws: IdentityFailure.invalid("Thumbprint list must contain fewer than 5 entries.")) {
            try iam.createOpenIDProvider(url, thumbprints: (0..<6).map { "\($0)" }, at: 0)
        }
        let tooMany = IdentityFailure.limit("Cannot exceed quota for ClientIdsPerOpenIdConnectProvider: 100")
        #expect(throws: tooMany) { try iam.createOpenIDProvider(url, clientIDs: (0...100).map { "\($0)" }, at: 0) }
        let arn = try iam.createOpenIDProvider(url, clientIDs: (0..<100).map { "\($0)" }, at: 0).arn
        #expect(throws: tooMany) { try iam.addClientID("100", toOpenIDProvider: arn) }
    }
}
