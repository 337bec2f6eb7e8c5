using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Unicode;

namespace Chronik.Client;

/// <summary>
/// Converts a key or a header's value to text and back, one to one. Bytes that are not UTF-8, or that begin with the mark, become the mark
/// and their hexadecimal digits. Unlike a lone surrogate, that text survives JSON and databases.
/// </summary>
internal static class RecordText
{
    private const char Mark = '\uFDD0'; // A noncharacter, which Unicode reserves for a program's own use.

    /// <summary>Throws where <see cref="Encoding.UTF8"/> would substitute U+FFFD.</summary>
    public static readonly UTF8Encoding Strict = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    [return: NotNullIfNotNull(nameof(bytes))]
    public static string? Of(byte[]? bytes) => bytes is null ? null : Of(bytes.AsSpan());

    public static string Of(ReadOnlySpan<byte> bytes) =>
        Utf8.IsValid(bytes) && !bytes.StartsWith("\uFDD0"u8) ? Strict.GetString(bytes) : Mark + Convert.ToHexString(bytes);

    /// <exception cref="ArgumentException">No bytes have this text.</exception>
    [return: NotNullIfNotNull(nameof(text))]
    public static byte[]? BytesOf(string? text)
    {
        if (text is not [Mark, ..]) return text is null ? null : Strict.GetBytes(text);
        byte[] bytes = new byte[text.Length / 2];
        Convert.FromHexString(text.AsSpan(1), bytes, out _, out _);
        return Of(bytes) == text ? bytes : throw new ArgumentException("A key or header begins with U+FDD0, which marks binary ones.");
    }
}
