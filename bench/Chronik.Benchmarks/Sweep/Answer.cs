using System.Text;
using System.Text.Json;

namespace Chronik.Benchmarks;

/// <summary>What a call has returned.</summary>
/// <param name="Time">Without the work of the sweep, such as building the request.</param>
/// <param name="Failure">Null if the call has succeeded.</param>
internal sealed record Answer(TimeSpan Time, string? Failure = null)
{
    public IEnumerable<(string Name, string Value)> Fields { get; init; } = [];

    /// <summary>True if a client would try again, as after a topic's creation.</summary>
    public bool IsRetriable { get; init; }

    /// <summary>The peak of a command's own process.</summary>
    public double OwnMiB { get; init; }

    /// <summary>The first numbers and texts in JSON, or in lines of JSON. Other output has none.</summary>
    public static List<(string Name, string Value)> FieldsOf(string output)
    {
        List<(string Name, string Value)> fields = [];
        if (output is not ['{' or '[', ..]) return fields;
        Utf8JsonReader reader = new(Encoding.UTF8.GetBytes(output), new JsonReaderOptions { AllowMultipleValues = true });
        for (string name = ""; fields.Count < 50 && reader.Read();)
        {
            if (reader.TokenType == JsonTokenType.PropertyName) name = reader.GetString()!;
            else if (reader.TokenType == JsonTokenType.String) fields.Add((name, reader.GetString()!));
            else if (reader.TokenType == JsonTokenType.Number) fields.Add((name, Encoding.UTF8.GetString(reader.ValueSpan)));
        }

        return fields;
    }

    public static string Start(string text) => text[..Math.Min(text.Length, 400)].ReplaceLineEndings(" ");
}
