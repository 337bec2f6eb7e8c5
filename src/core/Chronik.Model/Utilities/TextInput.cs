using System.Text;

namespace Chronik;

/// <summary>Turns a file into text, by .NET's reader: it follows a byte order mark, and takes all else as UTF-8.</summary>
internal static class TextInput
{
    /// <summary>What the reader puts in the place of bytes that it cannot decode.</summary>
    public const char Undecodable = '\uFFFD';

    public const string NotUtf8 = "has a character that is not UTF-8: save the file as UTF-8";

    // Without a mark of its own, the reader would replace this encoding by a lenient one when it meets the mark of UTF-8.
    private static readonly UTF8Encoding Strict = new(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true);

    /// <summary>Reads a stream to its end.</summary>
    /// <param name="hasComments">
    /// True lets the comments be in any code page. The caller must then refuse <see cref="Undecodable"/> everywhere else.
    /// </param>
    /// <param name="maxLength">Stops soon after so many characters.</param>
    /// <exception cref="FormatException">The bytes are no such text.</exception>
    public static string Read(Stream bytes, bool hasComments = false, int maxLength = int.MaxValue, bool leaveOpen = false)
    {
        using StreamReader reader = new(bytes, hasComments ? Encoding.UTF8 : Strict, leaveOpen: leaveOpen);
        StringBuilder read = new();
        Span<char> part = stackalloc char[1024];
        try
        {
            while (read.Length <= maxLength && reader.Read(part) is > 0 and int count) read.Append(part[..count]);
        }
        catch (DecoderFallbackException)
        {
            throw new FormatException($"the text {NotUtf8}");
        }

        string text = read.ToString();
        if (reader.CurrentEncoding is not UTF8Encoding && text.Contains(Undecodable, StringComparison.Ordinal))
            throw new FormatException("the text is damaged, or has parts in different encodings: save the file as UTF-8");
        return text.Contains('\0', StringComparison.Ordinal)
            ? throw new FormatException("the text has zero bytes, as UTF-16 without a byte-order mark has: save the file as UTF-8")
            : text;
    }
}
