/// A message with one Adaptive Card, as the webhook of a Teams workflow takes it.
struct TeamsBody: Encodable {
    private struct Attachment: Encodable {
        let contentType = "application/vnd.microsoft.card.adaptive"
        let content: Card
    }

    private struct Card: Encodable {
        let type = "AdaptiveCard"
        let version = "1.2"
        let body: [Paragraph]
    }

    private struct Paragraph: Encodable {
        let type = "RichTextBlock"
        let inlines: [TextRun]
    }

    /// Unlike a `TextBlock`, a `TextRun` is not read as Markdown.
    private struct TextRun: Encodable {
        let type = "TextRun"
        let text: String
    }

    private let type = "message"
    private let attachments: [Attachment]

    init(_ lines: [ChatLine]) {
        let paragraphs = lines.map { Paragraph(inlines: [TextRun(text: $0.plainText)]) }
        attachments = [Attachment(content: Card(body: paragraphs))]
    }
}
