using System.Text.Json;
using Chronik.Admin;

namespace Chronik.Cli;

/// <summary>The JSON of a command whose result is only a sentence. It has the form that <c>chronik cluster</c> prints.</summary>
internal static class Outcome
{
    public static string ToJson(bool isDone, string message) =>
        JsonSerializer.Serialize(new OperationAnswer(isDone, Error: null, message), ClusterJson.Default.OperationAnswer);
}
