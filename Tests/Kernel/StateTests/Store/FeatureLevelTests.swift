import Testing

@testable import State

struct FeatureLevelTests {
    @Test("versions are compared numerically")
    func versions() {
        #expect(FeatureLevel.v0_9.isSupported(to: "0.10.0") && !FeatureLevel.v0_10.isSupported(to: "0.9.0"))
    }
}
