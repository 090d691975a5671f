"""Line charts as SVG, without libraries: a few series, linear or logarithmic axes, a legend."""

import math

COLOURS = {"upstream": "#c0392b", "upstream-synced": "#e69f00", "sluice": "#0b6e4f", "sluice-cached": "#2980b9",
           "sluice-before": "#888", "sluice-2": "#56b48c", "sluice-16": "#7b4ea3"}
NAMES = {"sluice": "Sluice, synced", "upstream-synced": "Kafka, synced", "sluice-cached": "Sluice, not synced",
         "upstream": "Kafka, not synced", "sluice-before": "Earlier Sluice, synced", "sluice-2": "Sluice, 2 reactors",
         "sluice-16": "Sluice, 16 reactors"}
W, H, LEFT, RIGHT, TOP, BOTTOM = 780, 380, 70, 190, 40, 50


def name_of(subject):
    return NAMES.get(subject, subject)


def escape(text):
    return str(text).replace("&", "&amp;").replace("<", "&lt;")


def log_ticks(low, high):
    exponents = range(math.floor(math.log10(low)) - 1, math.ceil(math.log10(high)) + 2)
    ticks = [m * 10.0**e for e in exponents for m in (1, 2, 5)]
    return [t for t in ticks if max(x for x in ticks if x <= low) <= t <= min(x for x in ticks if x >= high)]


def linear_ticks(low, high):
    span = (high - low) or 1
    step = 10 ** math.floor(math.log10(span / 4))
    step *= next(m for m in (1, 2, 5, 10) if span / (step * m) <= 6)
    first = math.ceil(low / step)
    return [k * step for k in range(first, int(high / step) + 1)]


class Axis:
    def __init__(self, values, log, low_px, high_px):
        self.transform = math.log10 if log else float
        if log:
            found = log_ticks(min(values), max(values))
            low, high = found[0], found[-1]
        else:
            low, high = min(0, min(values)), max(values) * 1.05 or 1
            found = linear_ticks(low, high)
        self.ticks = found
        self.a, self.b = self.transform(low), self.transform(high)
        self.low_px, self.high_px = low_px, high_px

    def at(self, value):
        share = (self.transform(value) - self.a) / ((self.b - self.a) or 1)
        return self.low_px + min(max(share, 0), 1) * (self.high_px - self.low_px)


def nice(value):
    return f"{value:g}"


def chart(title, x_name, y_name, series):
    """series: {name: [(x, p50, p99), ...]}. Returns SVG text, or None when there is nothing to draw."""
    series = {k: v for k, v in series.items() if v}
    if not series:
        return None
    right = W - RIGHT
    xa = Axis([point[0] for v in series.values() for point in v], False, LEFT, right)
    ya = Axis([y for v in series.values() for point in v for y in point[1:]], True, H - BOTTOM, TOP)
    out = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {W} {H}" font-family="sans-serif" font-size="12">',
        f'<rect width="{W}" height="{H}" fill="white"/><text x="{LEFT}" y="22" font-size="15">{escape(title)}</text>',
    ]
    for t in xa.ticks:
        x = xa.at(t)
        out.append(f'<line x1="{x:.1f}" x2="{x:.1f}" y1="{TOP}" y2="{H - BOTTOM}" stroke="#ddd"/>')
        out.append(f'<text x="{x:.1f}" y="{H - BOTTOM + 16}" text-anchor="middle">{nice(t)}</text>')
    for t in ya.ticks:
        y = ya.at(t)
        out.append(f'<line x1="{LEFT}" x2="{right}" y1="{y:.1f}" y2="{y:.1f}" stroke="#ddd"/>')
        out.append(f'<text x="{LEFT - 6}" y="{y + 4:.1f}" text-anchor="end">{nice(t)}</text>')
    out.append(f'<text x="{(LEFT + right) / 2}" y="{H - 12}" text-anchor="middle">{escape(x_name)}</text>')
    out.append(f'<text transform="translate(16 {H / 2}) rotate(-90)" text-anchor="middle">{escape(y_name)}</text>')
    styles = {"p50": 'stroke-width="2"', "p99": 'stroke-width="2" stroke-dasharray="5 3"'}
    for name, points in series.items():
        for column, style in enumerate(styles.values(), 1):
            places = [(xa.at(point[0]), ya.at(point[column])) for point in points]
            line = " ".join(f"{x:.1f},{y:.1f}" for x, y in places)
            out.append(f'<polyline points="{line}" fill="none" stroke="{COLOURS[name]}" {style}/>')
            out += [f'<circle cx="{x:.1f}" cy="{y:.1f}" r="3" fill="{COLOURS[name]}"/>' for x, y in places]
    legend = [(name_of(name), COLOURS[name], 'stroke-width="8"') for name in series] + [(p, "black", styles[p]) for p in ("p99", "p50")]
    for i, (text, colour, style) in enumerate(legend):
        y = TOP + 18 * i + 10
        out.append(f'<line x1="{right + 10}" x2="{right + 31}" y1="{y - 4}" y2="{y - 4}" stroke="{colour}" {style}/>')
        out.append(f'<text x="{right + 36}" y="{y}">{escape(text)}</text>')
    out.append("</svg>\n")
    return "\n".join(out)


def bars(title, y_name, groups, log_y=False):
    """groups: {group: {name: value}}. Grouped bars."""
    groups = {g: {n: v for n, v in d.items() if v} for g, d in groups.items()}
    groups = {g: d for g, d in groups.items() if d}
    if not groups:
        return None
    values = [v for d in groups.values() for v in d.values()]
    names = list(dict.fromkeys(n for d in groups.values() for n in d))
    right = W - RIGHT
    ya = Axis(values, log_y, H - BOTTOM, TOP)
    width = (right - LEFT) / len(groups)
    bar = width * 0.8 / max(len(names), 1)
    out = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {W} {H}" font-family="sans-serif" font-size="12">',
        f'<rect width="{W}" height="{H}" fill="white"/><text x="{LEFT}" y="22" font-size="15">{escape(title)}</text>',
        f'<text transform="translate(16 {H / 2}) rotate(-90)" text-anchor="middle">{escape(y_name)}</text>',
    ]
    for t in ya.ticks:
        y = ya.at(t)
        out.append(f'<line x1="{LEFT}" x2="{right}" y1="{y:.1f}" y2="{y:.1f}" stroke="#ddd"/>')
        out.append(f'<text x="{LEFT - 6}" y="{y + 4:.1f}" text-anchor="end">{nice(t)}</text>')
    for g, (group, d) in enumerate(groups.items()):
        x0 = LEFT + g * width + width * 0.1
        out.append(f'<text x="{LEFT + (g + 0.5) * width:.1f}" y="{H - BOTTOM + 16}" text-anchor="middle">{escape(group)}</text>')
        for i, name in enumerate(names):
            if name not in d:
                continue
            y = ya.at(d[name])
            out.append(f'<rect x="{x0 + i * bar:.1f}" y="{y:.1f}" width="{bar * 0.9:.1f}" height="{H - BOTTOM - y:.1f}" '
                       f'fill="{COLOURS.get(name, "#555")}"/>')
    for i, name in enumerate(names):
        y = TOP + 18 * i + 10
        out.append(f'<rect x="{right + 10}" y="{y - 9}" width="12" height="10" fill="{COLOURS.get(name, "#555")}"/>')
        out.append(f'<text x="{right + 28}" y="{y}">{escape(name_of(name))}</text>')
    out.append("</svg>\n")
    return "\n".join(out)


def heat_map(title, columns):
    """columns: {column: {row: ratio or None}}. Cells are green from 1 and red below it."""
    rows = list(dict.fromkeys(row for cells in columns.values() for row in cells))
    left, top, cell_w, cell_h = 20 + 7 * max(map(len, rows), default=0), 60, 110, 18
    width, height = max(left + cell_w * len(columns) + 10, 420), top + cell_h * len(rows) + 10
    out = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}" width="{width}" font-family="sans-serif" font-size="12">',
        f'<rect width="{width}" height="{height}" fill="white"/><text x="10" y="22" font-size="15">{escape(title)}</text>',
    ]
    out += [f'<text x="{left - 6}" y="{top + cell_h * r + 13}" text-anchor="end">{escape(row)}</text>' for r, row in enumerate(rows)]
    for c, (column, cells) in enumerate(columns.items()):
        x = left + cell_w * c
        out.append(f'<text x="{x + cell_w / 2}" y="{top - 8}" text-anchor="middle">{escape(column)}</text>')
        for row, value in cells.items():
            if value is None:
                continue
            y, depth = top + cell_h * rows.index(row), min(abs(value - 1) / 0.2, 1)
            colour = f"hsl({150 if value >= 1 else 5}, 55%, {92 - 27 * depth:.0f}%)"
            out.append(f'<rect x="{x}" y="{y}" width="{cell_w - 2}" height="{cell_h - 2}" fill="{colour}"/>')
            out.append(f'<text x="{x + cell_w / 2}" y="{y + 13}" text-anchor="middle">{value:.2f}</text>')
    out.append("</svg>\n")
    return "\n".join(out)
