using System.Text;

namespace Chronik.Protocol.RecordBatches;

/// <summary>Finds misspelt names of the headers that the broker obeys.</summary>
internal static class NearMiss
{
    private const int LettersMax = 40;
    private const int LettersMin = 13;

    /// <summary>True if a name differs from the right one only by case, separators, and one wrong, missing or swapped letter.</summary>
    public static bool IsMisspelling(ReadOnlySpan<byte> name, string right)
    {
        if (name.Length is < LettersMin or > LettersMax || Ascii.Equals(name, right)) return false;
        Span<byte> buffer = stackalloc byte[LettersMax];
        Span<byte> wanted = Letters(buffer[..Encoding.ASCII.GetBytes(right, buffer)], buffer);
        Span<byte> found = Letters(name, stackalloc byte[LettersMax]);

        // Without their common start and end, only the difference remains.
        int same = found.CommonPrefixLength(wanted);
        found = found[same..];
        wanted = wanted[same..];
        while (!found.IsEmpty && !wanted.IsEmpty && found[^1] == wanted[^1])
        {
            found = found[..^1];
            wanted = wanted[..^1];
        }

        bool areSwapped = found.Length == 2 && wanted.Length == 2 && found[0] == wanted[1] && found[1] == wanted[0];
        return areSwapped || (found.Length <= 1 && wanted.Length <= 1);
    }

    private static Span<byte> Letters(ReadOnlySpan<byte> name, Span<byte> into)
    {
        int length = 0;
        foreach (byte letter in name)
            if (char.IsAsciiLetterOrDigit((char)letter)) into[length++] = (byte)char.ToLowerInvariant((char)letter);
        return into[..length];
    }
}
