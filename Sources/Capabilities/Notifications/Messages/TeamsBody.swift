/// A message with one Adaptive Card, as the webhook of a Teams workflow takes it.
struct TeamsBody: Encodable {
    private struct Attachment: Encodable {
        let contentType = "application/vnd.microsoft.card.adaptive"
        let content: Card
    }

    private struct Card: Encodable {
        let type = "AdaptiveCard"
        let version = "1.2"
        let body: [Block]
    }

    /// A `RichTextBlock` with `inlines`, or a `TextBlock` with Markdown in `text`.
    private struct Block: Encodable {
        let type: String
        var inlines: [TextRun]?
        var text: String?
    }

    /// Unlike a `TextBlock`, a `TextRun` is not read as Markdown.
    private struct TextRun: Encodable {
        let type = "TextRun"
        let text: String
    }

    private let type = "message"
    private let attachments: [Attachment]

    init(_ lines: [ChatLine]) {
        var blocks: [Block] = []
        for line in lines {
            blocks.append(Block(type: "RichTextBlock", inlines: [TextRun(text: line.plainText)]))
            if let url = line.requestURL {
                blocks.append(Block(type: "TextBlock", text: "[\(ChatLine.linkLabel)](\(url))"))
            }
        }
        attachments = [Attachment(content: Card(body: blocks))]
    }
}
