namespace Chronik.Server.Tests.Browsers;

/// <summary>A test that needs a browser; skipped with the reason where there is none.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class ChromiumFactAttribute : FactAttribute
{
    /// <param name="needsAxe">True if the test also needs axe-core.</param>
    public ChromiumFactAttribute(bool needsAxe = false)
    {
        if (Chromium.Path is null) Skip = "there is no chromium on the PATH";
        else if (needsAxe && Chromium.Axe is null) Skip = "there is no axe-core in NODE_PATH";
    }
}

/// <summary>Finds the browser, and the script that checks accessibility.</summary>
internal static class Chromium
{
    public static string? Path { get; } = Find("PATH", "chromium", "chromium-browser", "google-chrome");

    public static string? Axe { get; } = Find("NODE_PATH", "axe-core/axe.min.js");

    public static string? Find(string variable, params string[] names) => (Environment.GetEnvironmentVariable(variable) ?? "")
        .Split(System.IO.Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
        .SelectMany(_ => names, System.IO.Path.Combine).FirstOrDefault(File.Exists);
}
