import Testing

@testable import Explain

struct PromotionTests {
    @Test(arguments: [
        ("staging/shop/db", "prod/shop/db", "staging/"), ("shop/Dev2/db", "shop/LIVE/other", "shop/Dev2/"),
        ("shop-qa/db", "shop-prd/db", "shop-qa/"), ("live-chat/dev/db", "live-chat/prod/db", "live-chat/dev/"),
        ("ssm:/preprod/db", "ssm:/production/db", "ssm:/preprod/"),
    ])
    func findsTheEnvironmentOfTheSource(source: String, target: String, environment: String) {
        #expect(Promotion(from: source, to: target)?.sourceEnvironment == environment)
        #expect(Promotion(from: target, to: source) == nil)
    }

    @Test(arguments: [
        ("vault/root", "prod/root"), ("dev/db", "staging/db"), ("staging/db", "staging/prod"), ("staging", "prod"),
        ("payments/staging/db", "shop/prod/db"), ("ci-tokens/db", "live-chat/db"), ("prod/test/db", "prod/live/db"),
        ("staging/db", "pre-prod/db"), ("staging/db", "staging/prod/db"),
    ])
    func takesNothingElseForAPromotion(source: String, target: String) {
        #expect(Promotion(from: source, to: target) == nil)
    }
}
