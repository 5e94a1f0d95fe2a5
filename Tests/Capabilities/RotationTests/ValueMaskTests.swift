import Testing

@testable import Crypto

@testable import Rotation

struct ValueMaskTests {
    @Test(arguments: [
        ["correct horse", "no 'correct horse' here", "no '***' here"],
        ["correct horse", "near 'rect hor...'", "near '***...'"],
        ["abcdefg'hijklmn", #"SET 'abcdefg\'hijklmn'"#, "SET '***'"],
        ["my_secret", "secretsmanager:CreateSecret is refused", "secretsmanager:CreateSecret is refused"],
        [
            #"{"host":"db.example","password":"pw!","more":[{"pin":4711}]}"#, "db.example refuses pw! and 4711",
            "db.example refuses *** and ***",
        ],
        [#"{"password":""}"#, "nothing", "nothing"],
    ])
    func `secret values are masked in error text`(_ row: [String]) {
        let value = Array(row[0].utf8)
        let shown = ValueMask([SecretBytes(copying: value.span.bytes)]).masking(row[1])
        #expect(shown == row[2])
    }
}
