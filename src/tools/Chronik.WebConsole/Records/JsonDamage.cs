using System.Text.Json;
using Chronik.Admin;

namespace Chronik.WebConsole;

/// <summary>Finds values that were meant to be JSON, but are not.</summary>
internal static class JsonDamage
{
    private const string Consequence = "Consumers that expect JSON will fail on it.";

    /// <summary>Null if the value is valid JSON, or does not look like JSON.</summary>
    public static string? WarningFor(ReadOnlySpan<byte> value)
    {
        if (!IsMeantAsJson(value.TrimStart(" \t\r\n"u8))) return null;

        // A reader that expects more bytes throws only for mistakes, not for a missing end.
        Utf8JsonReader json = new(value, isFinalBlock: false, new JsonReaderState(new JsonReaderOptions { MaxDepth = int.MaxValue }));
        try
        {
            bool isClosed = false;
            while (json.Read()) isClosed = json is { CurrentDepth: 0, TokenType: JsonTokenType.EndObject or JsonTokenType.EndArray };
            return isClosed ? null : $"The value looks like JSON, but is cut off: a quote or a bracket is not closed. {Consequence}";
        }
        catch (JsonException e)
        {
            return $"The value looks like JSON, but is broken in line {e.LineNumber + 1} at byte {e.BytePositionInLine + 1}. {Consequence}";
        }
    }

    /// <summary>
    /// True for the start of an object, or of an array of objects, arrays, strings or numbers. A bracket alone is not enough, because lines
    /// of logs begin with one, too: [ERROR], [2026-12-24].
    /// </summary>
    private static bool IsMeantAsJson(ReadOnlySpan<byte> value)
    {
        if (!ValueFormats.IsLikelyJson(value) || !ValueFormats.IsText(value)) return false;
        ReadOnlySpan<byte> inside = value[1..].TrimStart(" \t\r\n"u8);
        return value[0] == '{' || inside is [(byte)'{' or (byte)'[' or (byte)'"', ..] || !inside.ContainsAnyExcept("0123456789.,] \r\n"u8);
    }
}
