namespace Chronik.Server.Configuration.Hocon;

/// <summary>A HOCON text, with its file's name and the means to resolve its includes and substitutions.</summary>
/// <param name="text">The text to parse. It may have the line ends of any system.</param>
internal sealed class HoconSource(string text)
{
    /// <summary>The text, with a line feed at the end of each line.</summary>
    /// <remarks>ReplaceLineEndings would also replace form feeds and Unicode's separators, which may be part of a value.</remarks>
    public string Text { get; } = text.Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n');

    /// <summary>The name of the file; null for an option of the command line.</summary>
    public string? Name { get; init; }

    /// <summary>Reads an included file. The flag says whether the file must exist. Null if includes are not allowed.</summary>
    public Func<string, bool, HoconObject>? Include { get; init; }

    /// <summary>Looks up substitutions that are not a path of the text.</summary>
    public Func<string, string?> Environment { get; init; } = System.Environment.GetEnvironmentVariable;

    /// <summary>A position as line and column.</summary>
    public string Where(int position)
    {
        ReadOnlySpan<char> before = Text.AsSpan(0, Math.Min(position, Text.Length));
        return $"line {before.Count('\n') + 1}, column {before.Length - before.LastIndexOf('\n')}";
    }

    /// <summary>The position of a value as FILE:LINE.</summary>
    public string? PlaceOf(int position) => Name is null ? null : $"{Name}:{Text.AsSpan(0, position).Count('\n') + 1}";
}
