// Labels each cell with its column's heading, which manual.css shows on a narrow screen.
document.addEventListener("DOMContentLoaded", () => {
  for (const cell of document.querySelectorAll("table.docutils td")) {
    cell.dataset.column = cell.closest("table").tHead?.rows[0].cells[cell.cellIndex].textContent.trim() ?? "";
  }
});
