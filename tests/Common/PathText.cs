namespace Chronik.Tests;

internal static class PathText
{
    /// <summary>A path, or a message with paths, as it is on Linux.</summary>
    public static string WithSlashes(this string text) => text.Replace('\\', '/');
}
