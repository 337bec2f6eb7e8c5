using System.Text;

namespace Chronik.Cli;

/// <summary>A part of the text that is printed for a record.</summary>
internal enum LayoutKind
{
    Text,
    Topic,
    Partition,
    Offset,
    Key,
    Value,
    Headers,
    Milliseconds,
    Time,
}

/// <param name="Text">For <see cref="LayoutKind.Text"/>, in UTF-8.</param>
internal sealed record LayoutPart(LayoutKind Kind, byte[]? Text = null)
{
    public static LayoutPart Of(string text) => new(LayoutKind.Text, Encoding.UTF8.GetBytes(text));
}

/// <summary>Reads a format string, with the letters of rpk.</summary>
internal static class RecordLayout
{
    public const string Forms = @"%t topic, %p partition, %o offset, %k key, %v value, %h headers, %d time in ms since 1970, %%, \n, \t";

    /// <exception cref="CommandException">The text is not a format.</exception>
    public static List<LayoutPart> Parse(string format)
    {
        List<LayoutPart> parts = [];
        int start = 0;
        for (int at = format.IndexOf('%'); at >= 0; at = format.IndexOf('%', start))
        {
            parts.Add(LayoutPart.Of(Separator.Parse(format[start..at])));
            parts.Add(PartAt(format, at));
            start = at + 2;
        }

        parts.Add(LayoutPart.Of(Separator.Parse(format[start..])));
        if (parts.Any(part => part.Kind != LayoutKind.Text)) return parts;
        throw Refuse(format is "json" ? "write --json" : $"it prints nothing of a record. There are {Forms}. "
            + "--value-format chooses how values are decoded");
    }

    private static LayoutPart PartAt(string format, int at) => format.AsSpan(at + 1) switch
    {
        ['%' or '{' or '}', ..] => LayoutPart.Of($"{format[at + 1]}"),
        [_, '{', ..] => throw Refuse($"{format[at..(at + 2)]} takes nothing in braces. Use --key-format and --value-format, or %{{ for {{"),
        ['t', ..] => new(LayoutKind.Topic),
        ['p', ..] => new(LayoutKind.Partition),
        ['o', ..] => new(LayoutKind.Offset),
        ['k', ..] => new(LayoutKind.Key),
        ['v', ..] => new(LayoutKind.Value),
        ['h', ..] => new(LayoutKind.Headers),
        ['d', ..] => new(LayoutKind.Milliseconds),
        _ => throw Refuse($"there is no {format[at..Math.Min(format.Length, at + 2)]}, only {Forms}"),
    };

    private static CommandException Refuse(string cause) => new($"--format: {cause}", ExitCodes.Usage);
}
