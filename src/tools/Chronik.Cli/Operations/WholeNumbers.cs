using System.Globalization;

namespace Chronik.Cli;

/// <summary>Reads and prints ids and counts. The parser's own message about a wrong one would name a .NET type.</summary>
internal static class WholeNumbers
{
    /// <param name="meaning">What the number is, such as "the id of a broker".</param>
    /// <exception cref="CommandException">The text is not a number from 0 to <paramref name="most"/>.</exception>
    public static long Read(string text, string meaning, long most) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number) && number <= most
            ? number
            : throw new CommandException($"'{text}' is not {meaning}", ExitCodes.Usage);

    public static int ParseBrokerId(string text) => (int)Read(text, "the id of a broker", int.MaxValue);

    public static int ParsePartition(string text) => (int)Read(text, "the number of a partition", int.MaxValue);

    /// <summary>A number in a table; - if it is unknown.</summary>
    public static string Text(long? number) => number is { } known ? $"{known}" : "-";
}
