using System.Formats.Asn1;
using System.Text;

namespace Chronik.Security;

/// <summary>
/// Writes the subject of a certificate as Java does (RFC 2253), because mapping rules and ACLs of Kafka clusters have that text.
/// </summary>
internal static class DistinguishedName
{
    /// <summary>The text of a name.</summary>
    /// <param name="encoded">The name in DER, as <c>X500DistinguishedName.RawData</c> has it.</param>
    public static string TextOf(ReadOnlyMemory<byte> encoded)
    {
        AsnReader names = new AsnReader(encoded, AsnEncodingRules.BER).ReadSequence();
        List<string> parts = [];
        while (names.HasData)
        {
            AsnReader attributes = names.ReadSetOf(skipSortOrderValidation: true);
            List<string> values = [];
            while (attributes.HasData)
            {
                AsnReader value = attributes.ReadSequence();
                values.Add(TextOf(value.ReadObjectIdentifier(), value));
            }

            parts.Add(string.Join('+', values));
        }

        parts.Reverse();
        return string.Join(',', parts);
    }

    private static string TextOf(string type, AsnReader value)
    {
        string? keyword = KeywordOf(type);
        Asn1Tag tag = value.PeekTag();
        bool isText = tag.TagClass == TagClass.Universal && (UniversalTagNumber)tag.TagValue is UniversalTagNumber.PrintableString
            or UniversalTagNumber.T61String or UniversalTagNumber.IA5String or UniversalTagNumber.GeneralString
            or UniversalTagNumber.BMPString or UniversalTagNumber.UTF8String;
        ReadOnlyMemory<byte> encoded = value.ReadEncodedValue();
        if (keyword is null || !isText) return $"{keyword ?? type}=#{Convert.ToHexStringLower(encoded.Span)}";
        AsnDecoder.ReadEncodedValue(encoded.Span, AsnEncodingRules.BER, out int offset, out int length, out _);
        return $"{keyword}={Escape(Encoding.UTF8.GetString(encoded.Span.Slice(offset, length)))}";
    }

    private static string? KeywordOf(string type) => type switch
    {
        "2.5.4.3" => "CN",
        "2.5.4.6" => "C",
        "2.5.4.7" => "L",
        "2.5.4.8" => "ST",
        "2.5.4.9" => "STREET",
        "2.5.4.10" => "O",
        "2.5.4.11" => "OU",
        "0.9.2342.19200300.100.1.25" => "DC",
        "0.9.2342.19200300.100.1.1" => "UID",
        _ => null,
    };

    private static string Escape(string text)
    {
        int leadingSpaceEnd = text.Length - text.TrimStart(' ', '\r').Length;
        int trailingSpaceStart = text.TrimEnd(' ', '\r').Length;
        StringBuilder escaped = new(text.Length);
        for (int i = 0; i < text.Length; i++)
        {
            if (text[i] == '\0')
            {
                escaped.Append("\\00");
                continue;
            }

            if (i < leadingSpaceEnd || i >= trailingSpaceStart || ",=+<>#;\"\\".Contains(text[i])) escaped.Append('\\');
            escaped.Append(text[i]);
        }

        return escaped.ToString();
    }
}
