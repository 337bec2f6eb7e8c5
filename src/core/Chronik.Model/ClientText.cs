using System.Globalization;
using System.Text;

namespace Chronik.Model;

/// <summary>Makes a text that a client has chosen fit for memory, logs and terminals.</summary>
internal static class ClientText
{
    private const int LengthMax = 200;
    private const int TailLength = 40; // The end of a member's id tells it from the others.

    /// <summary>Cuts the middle out of a long text, and replaces line breaks and invisible characters.</summary>
    public static string Clean(string text)
    {
        if (text.Length > LengthMax) text = $"{text[..(LengthMax - TailLength - 1)]}…{text[^TailLength..]}";
        if (!text.AsSpan().ContainsAnyExceptInRange(' ', '~')) return text;
        StringBuilder clean = new(text.Length);
        foreach (Rune letter in text.EnumerateRunes()) clean.Append(IsVisible(letter) ? letter.ToString() : "?");
        return clean.ToString();
    }

    private static bool IsVisible(Rune letter) => Rune.GetUnicodeCategory(letter)
        is not (UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator);
}
