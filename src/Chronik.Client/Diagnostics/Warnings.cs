using Microsoft.Extensions.Logging;

namespace Chronik.Client;

internal static class Warnings
{
    /// <summary>Logs a finished text, in which braces have no meaning.</summary>
    public static void Warn(this ILogger log, string problem) => log.LogWarning("{Problem}", problem);

    public static void Inform(this ILogger log, string fact) => log.LogInformation("{Fact}", fact);
}
