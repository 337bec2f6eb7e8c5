// dotnet run --project .site                  builds the site, and serves it at http://127.0.0.1:8080
// dotnet run --project .site -- --port 8081   the same on another port
// dotnet run --project .site -- --check       only builds it, into .site/bin/html, and fails if anything is wrong
using System.Diagnostics;
using Chronik.Site;

if (args is not ([] or ["--check"] or ["--port", _]))
{
    Console.Error.WriteLine("usage: dotnet run --project .site [-- --port PORT | --check]");
    return 2;
}

if (!Dotnet("tool", "restore")) return 1;

// DocFX would keep the pages that are gone.
foreach (string folder in ((string[])["obj/pages", "bin/html"]).Where(Directory.Exists)) Directory.Delete(folder, recursive: true);

Pages pages = new(repository: "..", output: "obj/pages");
pages.CopyAll();
List<string> problems = [.. Navigation.Write(pages).Select(page => $"{page} is not in the navigation. Link to it in docs/README.md.")];
if (!Docfx("metadata")) return 1;
ApiReference api = new(list: "../tests/Chronik.Libraries.Tests/PublicApi/types-for-users.txt", folder: "obj/pages/api");
problems.AddRange(api.Compare());
api.WriteNavigation();
if (!Docfx("build")) problems.Add("DocFX reports the problems above. Its obj/pages is a copy of the repository's pages.");
if (File.Exists("bin/html/manifest.json")) File.Delete("bin/html/manifest.json"); // No page needs it, and it has local paths.
foreach (string problem in problems) Console.Error.WriteLine($"error: {problem}");
if (args is ["--check"]) return problems.Count == 0 ? 0 : 1;

// A writer wants to see a page also while one of its links is still broken.
return Dotnet(["docfx", "serve", "bin/html", "--hostname", "127.0.0.1", .. args]) ? 0 : 1;

static bool Docfx(string command) => Dotnet("docfx", command, "--warningsAsErrors", "--logLevel", "warning");

static bool Dotnet(params string[] arguments)
{
    using Process process = Process.Start("dotnet", arguments);
    process.WaitForExit();
    return process.ExitCode == 0;
}
